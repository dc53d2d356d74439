/**
 * Compiles unary and binary operators. Each operator has a closure of its own, which handles the common operand types
 * inline. One closure that took the operation as a parameter would add an indirect call to every evaluation.
 */
import type { Frame, OperationSourceLocation } from '../runtime/frame.ts';
import { arithmetic, concatenate, lessOrEqual, lessThan, modulo, power, tablesEqual } from '../runtime/operators.ts';
import type { ArithmeticMetamethod } from '../runtime/operators.ts';
import { LuaTable } from '../runtime/table.ts';
import { isTruthy, type Value } from '../runtime/values.ts';
import type { Binary, Concatenation, Unary } from '../syntax/tree.ts';
import { compileExpressionList } from './calls.ts';
import { shortStringConstantOf, operationSourceLocationOf, type Compiler, type CompiledExpression } from './code.ts';
import { compileOperands, compileUnmeteredVariableRead } from './variables.ts';

const BINARY: Readonly<
  Record<
    Binary['operator'],
    (left: CompiledExpression, right: CompiledExpression, site: OperationSourceLocation) => CompiledExpression
  >
> = {
  '+': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    return typeof a === 'number' && typeof b === 'number' ? a + b : calculate(frame, site, '__add', a, b);
  },
  '-': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    return typeof a === 'number' && typeof b === 'number' ? a - b : calculate(frame, site, '__sub', a, b);
  },
  '*': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    return typeof a === 'number' && typeof b === 'number' ? a * b : calculate(frame, site, '__mul', a, b);
  },
  '/': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    return typeof a === 'number' && typeof b === 'number' ? a / b : calculate(frame, site, '__div', a, b);
  },
  '%': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    return typeof a === 'number' && typeof b === 'number' ? modulo(a, b) : calculate(frame, site, '__mod', a, b);
  },
  '^': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    return typeof a === 'number' && typeof b === 'number' ? power(a, b) : calculate(frame, site, '__pow', a, b);
  },
  '<': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    if (typeof a === 'number' && typeof b === 'number') return a < b;
    frame.site = site;
    return lessThan(frame.runtime, a, b);
  },
  '<=': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    if (typeof a === 'number' && typeof b === 'number') return a <= b;
    frame.site = site;
    return lessOrEqual(frame.runtime, a, b);
  },
  '>': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    if (typeof a === 'number' && typeof b === 'number') return a > b;
    frame.site = site;
    return lessThan(frame.runtime, b, a);
  },
  '>=': (left, right, site) => (frame) => {
    const a = left(frame);
    const b = right(frame);
    if (typeof a === 'number' && typeof b === 'number') return a >= b;
    frame.site = site;
    return lessOrEqual(frame.runtime, b, a);
  },
  '==': (left, right, site) => (frame) => equals(frame, site, left(frame), right(frame)),
  '~=': (left, right, site) => (frame) => !equals(frame, site, left(frame), right(frame)),
  and: (left, right) => (frame) => {
    const a = left(frame);
    return isTruthy(a) ? right(frame) : a;
  },
  or: (left, right) => (frame) => {
    const a = left(frame);
    return isTruthy(a) ? a : right(frame);
  },
};

export function compileBinary(compiler: Compiler, { operator, left, right, line }: Binary): CompiledExpression {
  const site = operationSourceLocationOf(compiler, line, [left, right]);
  const operation = BINARY[operator];
  if (operator === 'and' || operator === 'or') {
    return operation(compiler.expression(left), compiler.expression(right), site);
  }
  // A comparison with a short constant reads the bytes of a string only if that is just as short.
  const isShortComparison = (operator === '==' || operator === '~=') && shortStringConstantOf(right) !== undefined;
  if (isShortComparison && left.kind === 'variable') {
    return operation(compileUnmeteredVariableRead(left), compiler.expression(right), site);
  }
  const [leftOf, rightOf] = compileOperands(compiler, left, right);
  return operation(leftOf, rightOf, site);
}

export function compileUnary(compiler: Compiler, { operator, operand, line }: Unary): CompiledExpression {
  const isLengthOfVariable = operator === '#' && operand.kind === 'variable';
  const valueOf = isLengthOfVariable ? compileUnmeteredVariableRead(operand) : compiler.expression(operand);
  if (operator === 'not') return (frame) => !isTruthy(valueOf(frame));
  const site = operationSourceLocationOf(compiler, line, [operand]);
  if (operator === '-') {
    return (frame) => {
      const value = valueOf(frame);
      return typeof value === 'number' ? -value : calculate(frame, site, '__unm', value, value);
    };
  }
  return (frame) => {
    const value = valueOf(frame);
    if (typeof value === 'string') return value.length;
    if (value instanceof LuaTable) return frame.runtime.lengthOf(value);
    frame.site = site;
    throw frame.runtime.typeError('get length of', value, site.operands[0]);
  };
}

export function compileConcatenation(compiler: Compiler, { operands, line }: Concatenation): CompiledExpression {
  const operandsOf = compileExpressionList(
    compiler,
    operands.map((inner) => ({ kind: 'parenthesized', inner })),
  );
  const site = operationSourceLocationOf(compiler, line, operands);
  return (frame) => {
    const values = operandsOf(frame);
    frame.site = site;
    return concatenate(frame.runtime, values);
  };
}

function calculate(
  frame: Frame,
  site: OperationSourceLocation,
  event: ArithmeticMetamethod,
  a: Value,
  b: Value,
): Value {
  frame.site = site;
  return arithmetic(frame.runtime, event, a, b);
}

function equals(frame: Frame, site: OperationSourceLocation, a: Value, b: Value): boolean {
  frame.runtime.spendOnScan(b);
  if (a === b) return true;
  if (!(a instanceof LuaTable && b instanceof LuaTable)) return false;
  frame.site = site;
  return tablesEqual(frame.runtime, a, b);
}
