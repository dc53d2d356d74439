/** An operation in a script that can fail or call a function, and the names that its error messages use. */
import type { OperationSourceLocation } from '../runtime/frame.ts';
import type { Call, Expression } from '../syntax/tree.ts';

export class Site implements OperationSourceLocation {
  readonly chunk: string;
  readonly line: number;
  /** The field or global that the operation reads. */
  readonly name: string;
  calleeName = '?';
  isMethodCall = false;
  /** The position in a table's `keys` at which `name` was last found. */
  position = 0;
  readonly #operands: readonly Expression[];

  constructor(chunk: string, line: number, operands: readonly Expression[], name = '?') {
    this.chunk = chunk;
    this.line = line;
    this.name = name;
    this.#operands = operands;
  }

  describeOperand(at: number): string | undefined {
    if (this.isMethodCall) return `method '${this.calleeName}'`;
    const node = this.#operands[at];
    const name = node && nameOf(node);
    if (node === undefined || name === undefined) return undefined;
    if (node.kind === 'variable') return `${node.upvalue === undefined ? 'local' : 'upvalue'} '${name}'`;
    return `${node.kind === 'global' ? 'global' : 'field'} '${name}'`;
  }
}

export function callSiteOf(chunk: string, { callee, method, line }: Call): Site {
  const site = new Site(chunk, line, [callee]);
  site.calleeName = method ?? nameOf(callee) ?? '?';
  site.isMethodCall = method !== undefined;
  return site;
}

export function iteratorSiteOf(chunk: string, line: number): Site {
  const site = new Site(chunk, line, []);
  site.calleeName = '(for generator)';
  return site;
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
