/**
 * Compiles access to local variables and upvalues. A variable is stored directly in its slot, unless it needs a
 * `UpvalueBox`. Each execution of its declaration creates a new box, so closures made in a loop do not share the
 * variable.
 */
import { UpvalueBox, type Frame } from '../runtime/frame.ts';
import { concatenate, toTextSpendingCpuSteps } from '../runtime/operators.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Value } from '../runtime/values.ts';
import type { StringAppendStatement, Expression, VariableReference, Variable } from '../syntax/tree.ts';
import {
  NORMAL_COMPLETION,
  operationSourceLocationOf,
  type Compiler,
  type CompiledExpression,
  type CompiledStatement,
} from './code.ts';

/**
 * The memory that links a suffix to a string. Once the links outweigh the string's bytes by the second number, the
 * string is copied, which frees them.
 */
const LINK_BYTES = 32;
const MAX_SPARE_LINK_BYTES = 1024 * 1024;

export function isBoxedVariable(variable: Variable): boolean {
  return (variable.isCaptured && !variable.isTopLevel) || variable.isAppendedTo;
}

export function declareLocal(frame: Frame, variable: Variable, value: Value): void {
  frame.slots[variable.slot] = isBoxedVariable(variable) ? new UpvalueBox(value) : value;
}

/** Compiles the lookup of a boxed variable's box. */
export function compileUpvalueBoxLookup({
  variable: { slot },
  upvalue,
}: VariableReference): (frame: Frame) => UpvalueBox {
  if (upvalue === undefined) return (frame) => frame.slots[slot] as UpvalueBox;
  if (upvalue === 'top-level') return (frame) => frame.topLevelSlots[slot] as UpvalueBox;
  return (frame) => frame.upvalues[upvalue] as UpvalueBox;
}

export function compileVariableRead(node: VariableReference): CompiledExpression {
  if (!node.variable.isAppendedTo) return compileUnmeteredVariableRead(node);
  const boxOf = compileUpvalueBoxLookup(node);
  return (frame) => {
    const box = boxOf(frame);
    if (box.suffixCount > 0) countAppended(frame.runtime, box);
    return box.value;
  };
}

/** Compiles a read for an operation that neither keeps the value nor looks at the bytes of a string. */
export function compileUnmeteredVariableRead({ variable, upvalue }: VariableReference): CompiledExpression {
  const { slot } = variable;
  if (typeof upvalue === 'number') return (frame) => (frame.upvalues[upvalue] as UpvalueBox).value;
  if (upvalue === 'top-level') {
    if (isBoxedVariable(variable)) return (frame) => (frame.topLevelSlots[slot] as UpvalueBox).value;
    return (frame) => frame.topLevelSlots[slot] as Value;
  }
  if (isBoxedVariable(variable)) return (frame) => (frame.slots[slot] as UpvalueBox).value;
  return (frame) => frame.slots[slot] as Value;
}

/**
 * Whether an operand must be read after the operands that follow it. Lua does not copy a local variable that is an
 * operand, so the operation sees the value that a call in a later operand has assigned, as in `t[n] = nextItem()`.
 */
export function isLocalCapturedByClosure(node: Expression): node is VariableReference {
  return node.kind === 'variable' && node.upvalue === undefined && node.variable.isCaptured;
}

/** Compiles the two operands of an operation. The caller must evaluate the second directly after the first. */
export function compileOperands(
  compiler: Compiler,
  first: Expression,
  second: Expression,
): [CompiledExpression, CompiledExpression] {
  const [firstOf, secondOf] = [compiler.expression(first), compiler.expression(second)];
  if (!isLocalCapturedByClosure(first) || second.kind === 'constant' || second.kind === 'variable')
    return [firstOf, secondOf];
  let pending: Value;
  return [
    (frame) => {
      pending = secondOf(frame);
      return firstOf(frame);
    },
    () => {
      const value = pending;
      pending = undefined;
      return value;
    },
  ];
}

/**
 * Compiles `x = x .. y`. Counting each intermediate string in full would make a loop that builds a string take
 * quadratic time. JavaScript only links the two parts, and copies them when the bytes are first needed. So
 * only the suffix is counted here, and the whole string is counted when another operation reads the variable.
 */
export function compileStringAppend(compiler: Compiler, { target, value }: StringAppendStatement): CompiledStatement {
  const boxOf = compileUpvalueBoxLookup(target);
  const suffixes = value.operands.slice(1).map((operand) => compiler.expression(operand));
  const site = operationSourceLocationOf(compiler, value.line, value.operands);
  return (frame) => {
    const { runtime } = frame;
    const box = boxOf(frame);
    const operands = [box.value];
    for (const suffix of suffixes) operands.push(suffix(frame));
    let text = toTextSpendingCpuSteps(runtime, operands[0]);
    for (let at = 1; at < operands.length && text !== undefined; at += 1) {
      const suffix = toTextSpendingCpuSteps(runtime, operands[at]);
      text = suffix === undefined ? undefined : text + runtime.counted(suffix);
    }
    if (text === undefined) {
      frame.site = site;
      // A metamethod may keep the string that was built so far.
      if (typeof operands[0] === 'string') operands[0] = runtime.counted(operands[0]);
      box.value = concatenate(runtime, operands);
    } else {
      runtime.checkFits(text.length);
      box.value = text;
      box.suffixCount += suffixes.length;
      if (box.suffixCount * LINK_BYTES > text.length + MAX_SPARE_LINK_BYTES) countAppended(runtime, box);
    }
    return NORMAL_COMPLETION;
  };
}

function countAppended(runtime: Runtime, box: UpvalueBox): void {
  if (typeof box.value === 'string') box.value = runtime.counted(box.value);
  box.suffixCount = 0;
}
