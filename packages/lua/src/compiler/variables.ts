/**
 * Decides where a Lua variable is stored. Most are JavaScript variables. A top-level variable that a function uses is
 * an element of `T`, and other captured variables are in an `UpvalueBox`. Each execution of a declaration creates a new
 * box, so closures made in a loop do not share the variable.
 */
import type { Expression, Variable, VariableReference } from '../syntax/tree.ts';
import { js, type Emitter, type Js } from './emitter.ts';

export function declare(out: Emitter, variable: Variable, value: Js): void {
  out.emit(js`${slotOf(variable)}=${isBoxed(variable) ? js`f.box(${value})` : value};`);
}

export function boxOf({ variable, upvalue }: VariableReference): Js {
  return typeof upvalue === 'number' ? js`U[${upvalue}]` : slotOf(variable);
}

/** Returns the target for an assignment. It may also be read by an operation that ignores the bytes of a string. */
export function placeOf(node: VariableReference): Js {
  return isBoxed(node.variable) ? js`${boxOf(node)}.value` : slotOf(node.variable);
}

/** Whether the expression has no effect, and a value that only a statement of this function can change. */
export function isStable(node: Expression): boolean {
  if (node.kind !== 'variable') return node.kind === 'constant';
  return !node.variable.isCaptured && !node.variable.isAppendedTo;
}

/**
 * Whether an operand must be read after the operands that follow it. Lua does not copy a local variable that is an
 * operand, so the operation sees the value that a call in a later operand has assigned, as in `t[n] = nextItem()`.
 */
export function isReadLate(node: Expression): node is VariableReference {
  return node.kind === 'variable' && node.upvalue === undefined && node.variable.isCaptured;
}

function isBoxed(variable: Variable): boolean {
  return (variable.isCaptured && !variable.isTopLevel) || variable.isAppendedTo;
}

function slotOf({ slot, isCaptured, isTopLevel }: Variable): Js {
  return isCaptured && isTopLevel ? js`T[${slot}]` : js`v${slot}`;
}
