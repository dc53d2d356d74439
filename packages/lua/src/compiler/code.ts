/** The kinds of closure that the compiler produces, and what the parts of the compiler need from each other. */
import type { Frame, OperationSourceLocation } from '../runtime/frame.ts';
import type { CallResults, Value } from '../runtime/values.ts';
import type { Block, Expression } from '../syntax/tree.ts';

/** Evaluates an expression to one value. */
export type CompiledExpression = (frame: Frame) => Value;

/** Evaluates a call or `...` to all of its values. */
export type CompiledMultiValue = (frame: Frame) => CallResults;

export const NORMAL_COMPLETION = 0;
export const BREAK_COMPLETION = 1;
/** The function returns `frame.results`. */
export const RETURN_COMPLETION = 2;
/** The function continues as `frame.tailCallee`, with `frame.results` as the arguments. */
export const TAIL_CALL_COMPLETION = 3;
/** The statement has paused, and has left continuations for the rest of its work (`pausing.ts`). */
export const PAUSE_COMPLETION = 4;
export type StatementCompletionCode =
  | typeof NORMAL_COMPLETION
  | typeof BREAK_COMPLETION
  | typeof RETURN_COMPLETION
  | typeof TAIL_CALL_COMPLETION
  | typeof PAUSE_COMPLETION;

/** Executes a statement or a block. */
export type CompiledStatement = (frame: Frame) => StatementCompletionCode;

/** Compiles the children of a node. */
export interface Compiler {
  readonly chunk: string;
  expression(node: Expression): CompiledExpression;
  block(node: Block): CompiledStatement;
}

/** Returns the site of an operation other than a call. */
export function operationSourceLocationOf(
  compiler: Compiler,
  line: number,
  operands: readonly Expression[],
): OperationSourceLocation {
  return {
    chunk: compiler.chunk,
    line,
    operands: operands.map(describeExpression),
    calleeName: '?',
    isMethodCall: false,
  };
}

/** Describes an expression as Lua's error messages do, as in `local 'x'`. */
export function describeExpression(node: Expression): string | undefined {
  const name = variableOrFieldNameOf(node);
  if (name === undefined) return undefined;
  if (node.kind === 'variable') return `${node.upvalue === undefined ? 'local' : 'upvalue'} '${name}'`;
  return `${node.kind === 'global' ? 'global' : 'field'} '${name}'`;
}

export function variableOrFieldNameOf(node: Expression): string | undefined {
  if (node.kind === 'variable') return node.variable.name;
  if (node.kind === 'global') return node.name;
  return node.kind === 'index' ? (shortStringConstantOf(node.key) ?? '?') : undefined;
}

/** Returns the value of a string constant that is short enough to be compared without spending steps. */
export function shortStringConstantOf(node: Expression): string | undefined {
  return node.kind === 'constant' && typeof node.value === 'string' && node.value.length <= 256
    ? node.value
    : undefined;
}
