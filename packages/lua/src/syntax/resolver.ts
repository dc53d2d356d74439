/**
 * Converts luaparse's tree to the compiler's tree. It binds each name to a local variable, an upvalue or a global,
 * enforces Lua's limits on nesting and on variables, and measures the size and height of each function.
 */
import type * as Ast from 'luaparse';
import type { ResourceMeter } from '../runtime/meter.ts';
import { decodeString, parse, sourceRangeOf, type ParsedChunk } from './parse.ts';
import { FunctionScope } from './scope.ts';
import { MAX_SYNTAX_LEVELS, type Source } from './source.ts';
import type {
  Binary,
  Block,
  Call,
  ChunkKind,
  Expression,
  FunctionDefinition,
  Statement,
  AssignmentTarget,
  Unary,
  Variable,
} from './tree.ts';

const MAX_LOCALS = 200;
const MAX_UPVALUES = 60;
/** The most expressions in a list. Lua's limit on registers has the same effect. */
const MAX_LIST_LENGTH = 250;
const NODES_PER_STEP = 8;
/** Resolving a name scans the variables in scope. */
const NAME_STEPS = 10;
/** The cost of translating a node to JavaScript. That happens later, and spends no steps itself. */
const TRANSLATION_STEPS = 5;
const MAX_INTERNED_LENGTH = 256;

/** Parses a source text, and returns it as a function. Throws a `LuaError` if the source is not valid Lua. */
export function parseAndResolveNames(source: Source, meter: ResourceMeter, kind: ChunkKind): FunctionDefinition {
  return new Resolver(source, parse(source, meter), meter, kind).main();
}

class Resolver {
  readonly #source: Source;
  readonly #parsed: ParsedChunk;
  readonly #meter: ResourceMeter;
  #scope = new FunctionScope(undefined);
  /** The function whose outermost block declares top-level variables. */
  readonly #scriptScope: FunctionScope | undefined;
  readonly #strings = new Map<string, string>();
  #level = 0;
  #nodeCount = 0;

  constructor(source: Source, parsed: ParsedChunk, meter: ResourceMeter, kind: ChunkKind) {
    this.#source = source;
    this.#parsed = parsed;
    this.#meter = meter;
    this.#scriptScope = kind === 'script' ? this.#scope : undefined;
  }

  main(): FunctionDefinition {
    return this.#finishFunction([], true, undefined, this.#block(this.#parsed.chunk.body));
  }

  #function(node: Ast.FunctionDeclaration, isMethod: boolean): FunctionDefinition {
    const [outerScope, outerNodeCount] = [this.#scope, this.#nodeCount];
    this.#scope = new FunctionScope(outerScope);
    const names = node.parameters.flatMap((parameter) => (parameter.type === 'Identifier' ? parameter.name : []));
    const isVararg = names.length < node.parameters.length;
    const parameters = (isMethod ? ['self', ...names] : names).map((name) => this.#declare(name, node));
    const arg = isVararg ? this.#declare('arg', node) : undefined;
    const definition = this.#finishFunction(parameters, isVararg, arg, this.#block(node.body));
    if (this.#scope.upvalueCount > MAX_UPVALUES) {
      throw this.#source.error(sourceRangeOf(node)[0], `function has more than ${MAX_UPVALUES} upvalues`);
    }
    [this.#scope, this.#nodeCount] = [outerScope, outerNodeCount];
    return definition;
  }

  #finishFunction(
    parameters: Variable[],
    isVararg: boolean,
    arg: Variable | undefined,
    body: Block,
  ): FunctionDefinition {
    const { captures, slotCount, maxHeight, referencedLocals, usesVararg } = this.#scope;
    const argTable = arg !== undefined && referencedLocals.has(arg) ? { variable: arg, isNil: usesVararg } : undefined;
    return { kind: 'function', parameters, isVararg, argTable, captures, slotCount, height: maxHeight, body };
  }

  #declare(name: string, node: Ast.Node): Variable {
    const scope = this.#scope;
    if (scope.locals.length < MAX_LOCALS)
      return scope.declare(name, scope === this.#scriptScope && scope.blockDepth === 1);
    throw this.#source.error(sourceRangeOf(node)[0], `function has more than ${MAX_LOCALS} local variables`);
  }

  /** Runs `resolveInner`, and then ends the scope of the variables that it declared. */
  #scoped<T>(resolveInner: () => T): T {
    const localCount = this.#scope.locals.length;
    this.#scope.blockDepth += 1;
    const result = resolveInner();
    this.#scope.blockDepth -= 1;
    this.#scope.locals.length = localCount;
    return result;
  }

  #block(nodes: readonly Ast.Statement[]): Block {
    const nodeCount = this.#nodeCount;
    const statements = this.#scoped(() => this.#statements(nodes));
    return { statements, steps: this.#stepsSince(nodeCount) };
  }

  #stepsSince(nodeCount: number): number {
    return 1 + Math.floor((this.#nodeCount - nodeCount) / NODES_PER_STEP);
  }

  #statements(nodes: readonly Ast.Statement[]): Statement[] {
    return nodes.map((node) => this.#nested(node, 1, 2, () => this.#statement(node)));
  }

  /** Resolves a node that adds `levels` to the syntactic nesting, and `height` stack frames when it runs. */
  #nested<T>(node: Ast.Node, levels: number, height: number, resolveNode: () => T): T {
    const scope = this.#scope;
    this.#meter.spend(TRANSLATION_STEPS);
    this.#nodeCount += 1;
    this.#level += levels;
    if (this.#level > MAX_SYNTAX_LEVELS) throw this.#source.nestingError(sourceRangeOf(node)[0]);
    scope.currentHeight += height;
    scope.maxHeight = Math.max(scope.maxHeight, scope.currentHeight);
    const result = resolveNode();
    scope.currentHeight -= height;
    this.#level -= levels;
    return result;
  }

  #statement(node: Ast.Statement): Statement {
    switch (node.type) {
      case 'LocalStatement': {
        const values = this.#list(node.init);
        this.#nodeCount += node.variables.length;
        return { kind: 'local', values, variables: node.variables.map(({ name }) => this.#declare(name, node)) };
      }
      case 'AssignmentStatement':
        return this.#assignment(node);
      case 'FunctionDeclaration':
        return this.#functionStatement(node);
      case 'CallStatement':
        return this.#expression(node.expression) as Call;
      case 'DoStatement':
        return { kind: 'do', body: this.#block(node.body) };
      case 'IfStatement': {
        const clauses = node.clauses.map((clause) => ({
          condition: clause.type === 'ElseClause' ? undefined : this.#expression(clause.condition),
          body: this.#block(clause.body),
        }));
        return { kind: 'if', clauses };
      }
      case 'WhileStatement':
      case 'RepeatStatement':
        return this.#scoped(() => this.#conditionalLoop(node));
      case 'ForNumericStatement':
      case 'ForGenericStatement':
        return this.#scoped(() => this.#forLoop(node));
      case 'ReturnStatement':
        return { kind: 'return', values: this.#list(node.arguments) };
      case 'BreakStatement':
        return { kind: 'break' };
      default:
        throw this.#source.error(sourceRangeOf(node)[0], 'Lua 5.1 has no goto statements or labels');
    }
  }

  #assignment(node: Ast.AssignmentStatement): Statement {
    const targets = this.#list(node.variables) as AssignmentTarget[];
    const values = this.#list(node.init);
    const [target, value] = [targets[0], values[0]];
    if (targets.length === 1 && values.length === 1 && target?.kind === 'variable' && value?.kind === 'concatenation') {
      const first = value.operands[0];
      if (first?.kind === 'variable' && first.variable === target.variable) {
        target.variable.isAppendedTo = true;
        return { kind: 'append', target, value };
      }
    }
    return { kind: 'assignment', targets, values, line: this.#lastLine(node) };
  }

  #functionStatement(node: Ast.FunctionDeclaration): Statement {
    const name = node.identifier as Ast.Identifier | Ast.MemberExpression;
    if (node.isLocal && name.type === 'Identifier') {
      return { kind: 'local-function', variable: this.#declare(name.name, node), value: this.#function(node, false) };
    }
    const targets = [this.#expression(name) as AssignmentTarget];
    const values = [this.#function(node, name.type === 'MemberExpression' && name.indexer === ':')];
    return { kind: 'assignment', targets, values, line: this.#lastLine(name) };
  }

  #conditionalLoop(node: Ast.WhileStatement | Ast.RepeatStatement): Statement {
    const nodeCount = this.#nodeCount;
    // The condition of `repeat` can see the variables of the body.
    const whileCondition = node.type === 'WhileStatement' ? this.#expression(node.condition) : undefined;
    const statements = this.#statements(node.body);
    const condition = whileCondition ?? this.#expression(node.condition);
    const body = { statements, steps: this.#stepsSince(nodeCount) };
    return { kind: whileCondition === undefined ? 'repeat' : 'while', condition, body };
  }

  #forLoop(node: Ast.ForNumericStatement | Ast.ForGenericStatement): Statement {
    if (node.type === 'ForGenericStatement') {
      const values = this.#list(node.iterators);
      const variables = node.variables.map(({ name }) => this.#declare(name, node));
      const line = this.#source.lineAt(sourceRangeOf(node.iterators[0] ?? node)[0]);
      return { kind: 'generic-for', values, variables, body: this.#block(node.body), line };
    }
    return {
      kind: 'numeric-for',
      start: this.#expression(node.start),
      limit: this.#expression(node.end),
      step: node.step === null ? { kind: 'constant', value: 1 } : this.#expression(node.step),
      variable: this.#declare(node.variable.name, node),
      body: this.#block(node.body),
      line: this.#lastLine(node.step ?? node.end),
    };
  }

  /** Resolves a list of expressions. `callEnd` is the end of the call that has the list as its arguments. */
  #list(nodes: readonly Ast.Expression[], callEnd?: number): Expression[] {
    const excess = nodes[MAX_LIST_LENGTH];
    if (excess !== undefined) throw this.#source.error(sourceRangeOf(excess)[0], 'function or expression too complex');
    return nodes.map((node) => {
      const inner = this.#expression(node);
      if (inner.kind !== 'call' && inner.kind !== 'vararg') return inner;
      const parenthesisEnd = this.#parsed.closingParentheses.get(sourceRangeOf(node)[1]);
      return parenthesisEnd === undefined || parenthesisEnd === callEnd ? inner : { kind: 'parenthesized', inner };
    });
  }

  /** Lua does not count a chain such as `a + b + c` as nesting. It nests here, so it counts as half a level. */
  #expression(node: Ast.Expression, levels = 1): Expression {
    const height = node.type.endsWith('CallExpression') || node.type === 'TableConstructorExpression' ? 2 : 1;
    return this.#nested(node, levels, height, () => this.#operation(node));
  }

  #operation(node: Ast.Expression): Expression {
    const line = this.#lastLine(node);
    switch (node.type) {
      case 'NilLiteral':
        return { kind: 'constant', value: undefined };
      case 'BooleanLiteral':
      case 'NumericLiteral':
        return { kind: 'constant', value: node.value };
      case 'StringLiteral':
        return { kind: 'constant', value: this.#interned(decodeString(node.raw)) };
      case 'VarargLiteral':
        this.#scope.usesVararg = true;
        return { kind: 'vararg' };
      case 'Identifier':
        this.#meter.spend(NAME_STEPS);
        return this.#scope.find(node.name) ?? { kind: 'global', name: this.#interned(node.name), line };
      case 'MemberExpression':
        return { kind: 'index', object: this.#expression(node.base, 0.5), key: this.#nameOf(node.identifier), line };
      case 'IndexExpression':
        return { kind: 'index', object: this.#expression(node.base, 0.5), key: this.#expression(node.index), line };
      case 'UnaryExpression': {
        const operator = node.operator as Unary['operator'];
        return { kind: 'unary', operator, operand: this.#expression(node.argument), line };
      }
      case 'BinaryExpression':
      case 'LogicalExpression':
        return this.#binary(node, line);
      case 'TableConstructorExpression':
        return { kind: 'table', fields: node.fields.map((field) => this.#field(field)), line };
      case 'FunctionDeclaration':
        return this.#function(node, false);
      case 'CallExpression':
        return this.#call(node.base, this.#list(node.arguments, sourceRangeOf(node)[1]));
      case 'TableCallExpression':
        return this.#call(node.base, [this.#expression(node.arguments)]);
      case 'StringCallExpression':
        return this.#call(node.base, [this.#expression(node.argument)]);
    }
  }

  #binary(node: Ast.BinaryExpression | Ast.LogicalExpression, line: number): Expression {
    if (node.operator !== '..') {
      const operator = node.operator as Binary['operator'];
      const left = this.#expression(node.left, 0.5);
      return { kind: 'binary', operator, left, right: this.#expression(node.right), line };
    }
    const left = this.#expression(node.left);
    const right = this.#expression(node.right);
    return {
      kind: 'concatenation',
      operands: right.kind === 'concatenation' ? [left, ...right.operands] : [left, right],
      line,
    };
  }

  #field(field: Ast.TableKey | Ast.TableKeyString | Ast.TableValue): {
    key: Expression | undefined;
    value: Expression;
  } {
    if (field.type === 'TableValue') return { key: undefined, value: this.#list([field.value])[0] as Expression };
    const key = field.type === 'TableKey' ? this.#expression(field.key) : this.#nameOf(field.key);
    return { key, value: this.#expression(field.value) };
  }

  #call(base: Ast.Expression, args: readonly Expression[]): Call {
    const isMethod = base.type === 'MemberExpression' && base.indexer === ':';
    const callee = this.#expression(isMethod ? base.base : base, 0.5);
    return {
      kind: 'call',
      callee,
      method: isMethod ? this.#interned(base.identifier.name) : undefined,
      args,
      line: this.#lastLine(base),
    };
  }

  #lastLine(node: Ast.Node): number {
    return this.#source.lineAt(sourceRangeOf(node)[1]);
  }

  #nameOf(identifier: Ast.Identifier): Expression {
    return { kind: 'constant', value: this.#interned(identifier.name) };
  }

  /**
   * Returns V8's shared copy of a constant, which it keeps for the names of properties. Two such strings are compared
   * by their addresses, whereas a piece of the source text is compared byte by byte.
   */
  #interned(text: string): string {
    if (text.length > MAX_INTERNED_LENGTH) return text;
    const known = this.#strings.get(text);
    if (known !== undefined) return known;
    const holder = Object.create(null) as Record<string, true>;
    holder[text] = true;
    const shared = Object.keys(holder)[0] as string;
    this.#strings.set(shared, shared);
    return shared;
  }
}
