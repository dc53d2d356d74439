/**
 * The syntax tree that the compiler reads. Unlike luaparse's tree, it has resolved variables, explicit parentheses and
 * no syntactic sugar. Each `line` is the line that Lua reports if the operation fails.
 */

/**
 * A `script` is called by the host, once in a run. A `loaded` chunk is a function that a script can call many times. It
 * has no top-level variables, because each closure that it returned would keep all of them in memory, uncounted.
 */
export type ChunkKind = 'script' | 'loaded';

export interface Variable {
  readonly name: string;
  readonly slot: number;
  /**
   * Whether the variable is declared in the outermost block of a script. It then exists only once in a run, so inner
   * functions use it through the run's `Slots` instead of capturing it.
   */
  readonly isTopLevel: boolean;
  /** Whether an inner function uses the variable. */
  isCaptured: boolean;
  /** Whether the variable is the target of an `append` statement. */
  isAppendedTo: boolean;
}

export interface VariableReference {
  readonly kind: 'variable';
  readonly variable: Variable;
  /**
   * The index among the function's `captures`, `top-level` for a top-level variable that an inner function uses, or
   * `undefined` for one of the function's own local variables.
   */
  readonly upvalue: number | 'top-level' | undefined;
}

export interface Global {
  readonly kind: 'global';
  readonly name: string;
  readonly line: number;
}

export interface IndexExpression {
  readonly kind: 'index';
  readonly object: Expression;
  readonly key: Expression;
  readonly line: number;
}

export interface Call {
  readonly kind: 'call';
  /** The function, or the object of a method call. */
  readonly callee: Expression;
  readonly method: string | undefined;
  readonly args: readonly Expression[];
  readonly line: number;
}

export interface Binary {
  readonly kind: 'binary';
  readonly operator: '+' | '-' | '*' | '/' | '%' | '^' | '==' | '~=' | '<' | '<=' | '>' | '>=' | 'and' | 'or';
  readonly left: Expression;
  readonly right: Expression;
  readonly line: number;
}

export interface Unary {
  readonly kind: 'unary';
  readonly operator: '-' | '#' | 'not';
  readonly operand: Expression;
  readonly line: number;
}

export interface Concatenation {
  readonly kind: 'concatenation';
  readonly operands: readonly Expression[];
  readonly line: number;
}

export interface TableConstructor {
  readonly kind: 'table';
  readonly fields: readonly { readonly key: Expression | undefined; readonly value: Expression }[];
  readonly line: number;
}

export interface FunctionDefinition {
  readonly kind: 'function';
  readonly parameters: readonly Variable[];
  readonly isVararg: boolean;
  /** The implicit variable `arg`, if the body names it. It is a table of the extra arguments, unless `...` is used. */
  readonly argTable: { readonly variable: Variable; readonly isNil: boolean } | undefined;
  /** The function's upvalues other than top-level variables, as the enclosing function refers to them. */
  readonly captures: readonly VariableReference[];
  readonly slotCount: number;
  /** An estimate of the number of JavaScript stack frames that the deepest operation in the body needs. */
  readonly height: number;
  readonly body: Block;
}

export type AssignmentTarget = VariableReference | Global | IndexExpression;

export type Expression =
  | { readonly kind: 'constant'; readonly value: undefined | boolean | number | string }
  | { readonly kind: 'vararg' }
  // A call or `...` in parentheses, which yields exactly one value.
  | { readonly kind: 'parenthesized'; readonly inner: Expression }
  | AssignmentTarget
  | Call
  | Binary
  | Unary
  | Concatenation
  | TableConstructor
  | FunctionDefinition;

export interface Block {
  readonly statements: readonly Statement[];
  /** The steps that one pass through the block costs, which grow with its size. */
  readonly steps: number;
}

export interface LocalFunction {
  readonly kind: 'local-function';
  readonly variable: Variable;
  readonly value: FunctionDefinition;
}

export interface Assignment {
  readonly kind: 'assignment';
  readonly targets: readonly AssignmentTarget[];
  readonly values: readonly Expression[];
  readonly line: number;
}

/** The statement `x = x .. y`, where `x` is a local variable. */
export interface StringAppendStatement {
  readonly kind: 'append';
  readonly target: VariableReference;
  readonly value: Concatenation;
}

export interface NumericFor {
  readonly kind: 'numeric-for';
  readonly variable: Variable;
  readonly start: Expression;
  readonly limit: Expression;
  readonly step: Expression;
  readonly body: Block;
  readonly line: number;
}

export interface GenericFor {
  readonly kind: 'generic-for';
  readonly variables: readonly Variable[];
  readonly values: readonly Expression[];
  readonly body: Block;
  readonly line: number;
}

export interface IfClause {
  /** `undefined` in an `else` clause. */
  readonly condition: Expression | undefined;
  readonly body: Block;
}

export type Statement =
  | { readonly kind: 'local'; readonly variables: readonly Variable[]; readonly values: readonly Expression[] }
  | LocalFunction
  | { readonly kind: 'do'; readonly body: Block }
  | { readonly kind: 'if'; readonly clauses: readonly IfClause[] }
  | { readonly kind: 'while' | 'repeat'; readonly condition: Expression; readonly body: Block }
  | { readonly kind: 'return'; readonly values: readonly Expression[] }
  | { readonly kind: 'break' }
  | Assignment
  | StringAppendStatement
  | NumericFor
  | GenericFor
  | Call;
