/**
 * An expression whose parent reads it directly if it is a constant or a plain variable. Most expressions are, and
 * calling a closure takes several times as long as such a read. A parent evaluates an operand like this:
 *
 *     operand.code === undefined ? operand.read(frame) : operand.code(frame)
 *
 * A method for that would add a stack frame to every level of nesting, and so lower the depth of recursion.
 */
import type { Frame } from '../runtime/frame.ts';
import type { Value } from '../runtime/values.ts';
import type { Expression } from '../syntax/tree.ts';
import type { CompiledExpression, Compiler } from './code.ts';
import { compileUnmeteredVariableRead, isBoxedVariable } from './variables.ts';

const NO_SLOT = -1;

export class Operand {
  /** `undefined` if `read` returns the value. */
  readonly code: CompiledExpression | undefined;
  readonly #constant: Value;
  readonly #slot: number;
  readonly #isTopLevel: boolean;

  /** `isInspected` is false if the parent neither keeps the value nor looks at the bytes of a long string. */
  constructor(compiler: Compiler, node: Expression, isInspected = true) {
    const isInSlot = node.kind === 'variable' && !isBoxedVariable(node.variable);
    this.#constant = node.kind === 'constant' ? node.value : undefined;
    this.#slot = isInSlot ? node.variable.slot : NO_SLOT;
    this.#isTopLevel = isInSlot && node.variable.isTopLevel;
    if (isInSlot || node.kind === 'constant') this.code = undefined;
    else if (node.kind === 'variable' && !isInspected) this.code = compileUnmeteredVariableRead(node);
    else this.code = compiler.expression(node);
  }

  read(frame: Frame): Value {
    if (this.#slot === NO_SLOT) return this.#constant;
    return (this.#isTopLevel ? frame.topLevelSlots : frame.slots)[this.#slot] as Value;
  }
}
