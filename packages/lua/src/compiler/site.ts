/** An operation in a script that can fail or call a function, and the names that its error messages use. */
import type { OperationSourceLocation } from '../runtime/frame.ts';
import type { Call, Expression } from '../syntax/tree.ts';

export class Site implements OperationSourceLocation {
  readonly chunk: string;
  readonly line: number;
  /** The field or global that the operation reads, or the name under which it calls a function. */
  readonly name: string;
  readonly isMethodCall: boolean;
  /** The position in a table's `keys` at which `name` was last found. */
  position = 0;
  readonly #operands: readonly Expression[];

  constructor(chunk: string, line: number, operands: readonly Expression[], name = '?', isMethodCall = false) {
    this.chunk = chunk;
    this.line = line;
    this.name = name;
    this.isMethodCall = isMethodCall;
    this.#operands = operands;
  }

  describeOperand(at: number): string | undefined {
    if (this.isMethodCall) return `method '${this.name}'`;
    const node = this.#operands[at];
    const name = node && nameOf(node);
    if (node === undefined || name === undefined) return undefined;
    if (node.kind === 'variable') return `${node.upvalue === undefined ? 'local' : 'upvalue'} '${name}'`;
    return `${node.kind === 'global' ? 'global' : 'field'} '${name}'`;
  }
}

export function callSiteOf(chunk: string, { callee, method, line }: Call): Site {
  return new Site(chunk, line, [callee], method ?? nameOf(callee), method !== undefined);
}

/** Returns the value of a string constant that is short enough to be compared without spending steps. */
export function shortStringConstantOf(node: Expression): string | undefined {
  return node.kind === 'constant' && typeof node.value === 'string' && node.value.length <= 256
    ? node.value
    : undefined;
}

function nameOf(node: Expression): string | undefined {
  if (node.kind === 'variable') return node.variable.name;
  if (node.kind === 'global') return node.name;
  return node.kind === 'index' ? (shortStringConstantOf(node.key) ?? '?') : undefined;
}
