/**
 * Compiles unary and binary operators. Each operator has a closure of its own, which handles the common operand types
 * inline. One closure that took the operation as a parameter would add an indirect call to every evaluation.
 */
import type { Frame, OperationSourceLocation } from '../runtime/frame.ts';
import { arithmetic, concatenate, lessOrEqual, lessThan, modulo, power, tablesEqual } from '../runtime/operators.ts';
import type { ArithmeticMetamethod } from '../runtime/operators.ts';
import { LuaTable } from '../runtime/table.ts';
import { isTruthy, type Value } from '../runtime/values.ts';
import type { Binary, Concatenation, Expression, Unary } from '../syntax/tree.ts';
import { ExpressionList } from './calls.ts';
import { operationSourceLocationOf, type Compiler, type CompiledExpression } from './code.ts';
import { comparisonWithConstantOf, Condition } from './condition.ts';
import { Operand } from './operand.ts';
import { compileOperands, compileUnmeteredVariableRead } from './variables.ts';

const BINARY: Readonly<
  Record<
    Exclude<Binary['operator'], 'and' | 'or'>,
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
};

export function compileBinary(compiler: Compiler, node: Binary): CompiledExpression {
  const { operator, left, right, line } = node;
  if (operator === 'and' || operator === 'or') return compileLogical(compiler, node);
  if (comparisonWithConstantOf(node) !== undefined) return compileCondition(compiler, node);
  const [leftOf, rightOf] = compileOperands(compiler, left, right);
  return BINARY[operator](leftOf, rightOf, operationSourceLocationOf(compiler, line, [left, right]));
}

function compileLogical(compiler: Compiler, node: Binary): CompiledExpression {
  const [left, right] = [new Operand(compiler, node.left), new Operand(compiler, node.right)];
  const isOr = node.operator === 'or';
  return (frame) => {
    const value = left.code === undefined ? left.read(frame) : left.code(frame);
    if (isTruthy(value) === isOr) return value;
    return right.code === undefined ? right.read(frame) : right.code(frame);
  };
}

function compileCondition(compiler: Compiler, node: Expression): CompiledExpression {
  const condition = new Condition(compiler, node);
  const { operand } = condition;
  return (frame) => condition.holdsFor(operand.code === undefined ? operand.read(frame) : operand.code(frame));
}

export function compileUnary(compiler: Compiler, node: Unary): CompiledExpression {
  const { operator, operand, line } = node;
  if (operator === 'not') return compileCondition(compiler, node);
  const isLengthOfVariable = operator === '#' && operand.kind === 'variable';
  const valueOf = isLengthOfVariable ? compileUnmeteredVariableRead(operand) : compiler.expression(operand);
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
  const site = operationSourceLocationOf(compiler, line, operands);
  const [first, second] = operands;
  if (first !== undefined && second !== undefined && operands.length === 2) {
    const [left, right] = [new Operand(compiler, first), new Operand(compiler, second)];
    return (frame) => {
      const a = left.code === undefined ? left.read(frame) : left.code(frame);
      const b = right.code === undefined ? right.read(frame) : right.code(frame);
      if (typeof a === 'string' && typeof b === 'string') return frame.runtime.counted(a + b);
      frame.site = site;
      return concatenate(frame.runtime, [a, b]);
    };
  }
  const list = new ExpressionList(
    compiler,
    operands.map((inner) =>
      inner.kind === 'call' || inner.kind === 'vararg' ? { kind: 'parenthesized', inner } : inner,
    ),
  );
  return (frame) => {
    const values = list.evaluate(frame);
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
