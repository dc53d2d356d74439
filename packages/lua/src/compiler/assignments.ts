/** Compiles assignments and declarations of local variables. */
import { UpvalueBox, type Frame } from '../runtime/frame.ts';
import { firstResultOf, resultListOf, type Value } from '../runtime/values.ts';
import type { Assignment, Expression, VariableReference, AssignmentTarget, Variable } from '../syntax/tree.ts';
import { compileCallStatement, ExpressionList } from './calls.ts';
import {
  NORMAL_COMPLETION,
  operationSourceLocationOf,
  type Compiler,
  type CompiledExpression,
  type CompiledStatement,
} from './code.ts';
import { assignTableElement } from './tables.ts';
import { compileUpvalueBoxLookup, declareLocal, isBoxedVariable, isLocalCapturedByClosure } from './variables.ts';

/** The target of an assignment. Its table and key are evaluated before the values, and are `nil` for a variable. */
interface Place {
  readonly objectOf: CompiledExpression;
  readonly keyOf: CompiledExpression;
  readonly write: (frame: Frame, object: Value, key: Value, value: Value) => void;
}

export function compileLocal(
  compiler: Compiler,
  variables: readonly Variable[],
  values: readonly Expression[],
): CompiledStatement {
  const [variable, value] = [variables[0], values[0]];
  if (variable !== undefined && value?.kind === 'call' && values.length === 1) {
    return compileCallStatement(compiler, value, (frame, results) => {
      if (variables.length === 1) return declareLocal(frame, variable, firstResultOf(results));
      const list = resultListOf(results);
      for (let at = 0; at < variables.length; at += 1) declareLocal(frame, variables[at] as Variable, list[at]);
    });
  }
  if (variable !== undefined && value !== undefined && variables.length === 1 && values.length === 1) {
    const valueOf = compiler.expression(value);
    if (!isBoxedVariable(variable)) return writeSlot(variable.slot, valueOf);
    return (frame) => {
      frame.slots[variable.slot] = new UpvalueBox(valueOf(frame));
      return NORMAL_COMPLETION;
    };
  }
  const expressions = new ExpressionList(compiler, values);
  return (frame) => {
    const list = expressions.evaluate(frame);
    for (let at = 0; at < variables.length; at += 1) declareLocal(frame, variables[at] as Variable, list[at]);
    return NORMAL_COMPLETION;
  };
}

/** Compiles `local function`, whose variable must exist before the function captures it. */
export function compileLocalFunction(compiler: Compiler, variable: Variable, value: Expression): CompiledStatement {
  const assign = writeVariable({ kind: 'variable', variable, upvalue: undefined }, compiler.expression(value));
  return (frame) => {
    declareLocal(frame, variable, undefined);
    return assign(frame);
  };
}

export function compileAssignment(compiler: Compiler, node: Assignment): CompiledStatement {
  const [target, value] = [node.targets[0], node.values[0]];
  if (target === undefined || value === undefined || node.targets.length > 1 || node.values.length > 1) {
    return compileMultipleAssignment(compiler, node);
  }
  if (target.kind === 'variable' && value.kind === 'call') {
    const { write } = compilePlace(compiler, target, node.line, []);
    return compileCallStatement(compiler, value, (frame, results) =>
      write(frame, undefined, undefined, firstResultOf(results)),
    );
  }
  const valueOf = compiler.expression(value);
  if (target.kind === 'variable') return writeVariable(target, valueOf);
  const { objectOf, keyOf, write } = compilePlace(compiler, target, node.line, []);
  return (frame) => {
    write(frame, objectOf(frame), keyOf(frame), valueOf(frame));
    return NORMAL_COMPLETION;
  };
}

function compileMultipleAssignment(compiler: Compiler, { targets, values, line }: Assignment): CompiledStatement {
  const places = targets.map((target, at) => compilePlace(compiler, target, line, targets.slice(at + 1)));
  const expressions = new ExpressionList(compiler, values);
  return (frame) => {
    const operands: Value[] = [];
    for (const { objectOf, keyOf } of places) operands.push(objectOf(frame), keyOf(frame));
    const list = expressions.evaluate(frame);
    // Lua assigns from right to left.
    for (let at = places.length - 1; at >= 0; at -= 1) {
      (places[at] as Place).write(frame, operands[2 * at], operands[2 * at + 1], list[at]);
    }
    return NORMAL_COMPLETION;
  };
}

/** `laterTargets` are the statement's targets to the right of this one, which are assigned before it. */
function compilePlace(
  compiler: Compiler,
  target: AssignmentTarget,
  line: number,
  laterTargets: readonly AssignmentTarget[],
): Place {
  if (target.kind === 'variable') {
    const boxOf = isBoxedVariable(target.variable) ? compileUpvalueBoxLookup(target) : undefined;
    const write: Place['write'] = (frame, _object, _key, value) => {
      if (boxOf !== undefined) boxOf(frame).value = value;
      else (target.variable.isTopLevel ? frame.topLevelSlots : frame.slots)[target.variable.slot] = value;
    };
    return { objectOf: () => undefined, keyOf: () => undefined, write };
  }
  const site = operationSourceLocationOf(compiler, line, target.kind === 'index' ? [target.object] : []);
  const write: Place['write'] = (frame, object, key, value) => assignTableElement(frame, site, object, key, value);
  if (target.kind === 'global') return { objectOf: (frame) => frame.runtime.globals, keyOf: () => target.name, write };
  const [objectOf, keyOf] = [compiler.expression(target.object), compiler.expression(target.key)];
  // Lua does copy a variable that the statement itself is about to assign.
  const isLate = (node: Expression): boolean =>
    isLocalCapturedByClosure(node) &&
    !laterTargets.some((later) => later.kind === 'variable' && later.variable === node.variable);
  const [isObjectLate, isKeyLate] = [isLate(target.object), isLate(target.key)];
  if (!isObjectLate && !isKeyLate) return { objectOf, keyOf, write };
  const writeLate: Place['write'] = (frame, object, key, value) =>
    assignTableElement(frame, site, isObjectLate ? objectOf(frame) : object, isKeyLate ? keyOf(frame) : key, value);
  return { objectOf, keyOf, write: writeLate };
}

function writeVariable(target: VariableReference, valueOf: CompiledExpression): CompiledStatement {
  const { variable } = target;
  if (!isBoxedVariable(variable)) {
    if (target.upvalue === undefined) return writeSlot(variable.slot, valueOf);
    return (frame) => {
      frame.topLevelSlots[variable.slot] = valueOf(frame);
      return NORMAL_COMPLETION;
    };
  }
  const boxOf = compileUpvalueBoxLookup(target);
  return (frame) => {
    boxOf(frame).value = valueOf(frame);
    return NORMAL_COMPLETION;
  };
}

function writeSlot(slot: number, valueOf: CompiledExpression): CompiledStatement {
  return (frame) => {
    frame.slots[slot] = valueOf(frame);
    return NORMAL_COMPLETION;
  };
}
