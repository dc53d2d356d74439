/**
 * The general case of each operator, with coercions, metamethods and errors (Lua 5.1 manual, section 2.8). Compiled
 * code handles the common operand types itself, and sets the frame's site before it calls one of these functions.
 */
import { formatNumber } from '../numbers/format.ts';
import { parseNumber } from '../numbers/parse.ts';
import type { Runtime } from './runtime.ts';
import { LuaTable } from './table.ts';
import { firstResultOf, isTruthy, LuaFunction, typeName, type Value } from './values.ts';

export type ArithmeticMetamethod = '__add' | '__sub' | '__mul' | '__div' | '__mod' | '__pow' | '__unm';

export const READ_ONLY_MESSAGE = 'Attempt to modify a readonly table';
const MAX_METATABLE_CHAIN = 100;

/** Converts a number or a numeric string to a number. */
export function toNumber(runtime: Runtime, value: Value): number | undefined {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string') return undefined;
  runtime.spend(1 + (value.length >>> 2));
  return parseNumber(value);
}

/** Converts a string or a number to a string. */
export function toText(value: Value): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'number' ? formatNumber(value) : undefined;
}

/** Like `toText`, and spends the steps for formatting a number. */
export function toTextSpendingCpuSteps(runtime: Runtime, value: Value): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value !== 'number') return undefined;
  runtime.spendOnFormat(value);
  return formatNumber(value);
}

export function index(runtime: Runtime, object: Value, key: Value): Value {
  let current = object;
  for (let hops = 0; hops < MAX_METATABLE_CHAIN; hops += 1) {
    runtime.spend(1);
    const handler = runtime.metamethod(current, '__index');
    if (current instanceof LuaTable) {
      runtime.spendOnScan(key);
      const value = current.get(key);
      if (value !== undefined || handler === undefined) return value;
    } else if (handler === undefined) {
      throw runtime.typeError('index', current, hops === 0 ? operandName(runtime, 0) : undefined);
    }
    if (handler instanceof LuaFunction) return firstResultOf(handler.invoke([current, key]));
    current = handler;
  }
  throw runtime.error('loop in gettable');
}

export function assignIndex(runtime: Runtime, object: Value, key: Value, value: Value): void {
  let current = object;
  for (let hops = 0; hops < MAX_METATABLE_CHAIN; hops += 1) {
    const handler = runtime.metamethod(current, '__newindex');
    if (current instanceof LuaTable) {
      const problem = tableAssignmentError(current, key);
      if (problem !== undefined) throw runtime.error(problem);
      if (handler === undefined || current.get(key) !== undefined) return runtime.store(current, key, value);
    } else if (handler === undefined) {
      throw runtime.typeError('index', current, hops === 0 ? operandName(runtime, 0) : undefined);
    }
    runtime.spend(1);
    runtime.spendOnScan(key);
    if (handler instanceof LuaFunction) {
      handler.invoke([current, key, value]);
      return;
    }
    current = handler;
  }
  throw runtime.error('loop in settable');
}

/** Returns the error message if a script may not store this key in this table. */
export function tableAssignmentError(table: LuaTable, key: Value): string | undefined {
  if (table.isReadOnly) return READ_ONLY_MESSAGE;
  if (key === undefined) return 'table index is nil';
  return Number.isNaN(key) ? 'table index is NaN' : undefined;
}

export function arithmetic(runtime: Runtime, event: ArithmeticMetamethod, left: Value, right: Value): Value {
  const a = toNumber(runtime, left);
  const b = toNumber(runtime, right);
  if (a !== undefined && b !== undefined) return calculate(event, a, b);
  const handler = runtime.metamethod(left, event) ?? runtime.metamethod(right, event);
  if (handler !== undefined) return callHandler(runtime, handler, left, right);
  const culprit = a === undefined ? 0 : 1;
  throw runtime.typeError('perform arithmetic on', culprit === 0 ? left : right, operandName(runtime, culprit));
}

export function calculate(event: ArithmeticMetamethod, a: number, b: number): number {
  switch (event) {
    case '__add':
      return a + b;
    case '__sub':
      return a - b;
    case '__mul':
      return a * b;
    case '__div':
      return a / b;
    case '__mod':
      return modulo(a, b);
    case '__pow':
      return power(a, b);
    case '__unm':
      return -a;
  }
}

export function modulo(a: number, b: number): number {
  return a - Math.floor(a / b) * b;
}

/** C's `pow`, which returns 1 in some cases where JavaScript returns NaN. */
export function power(base: number, exponent: number): number {
  if (base === 1 || (base === -1 && Math.abs(exponent) === Number.POSITIVE_INFINITY)) return 1;
  // Some versions of V8 round powers of ten incorrectly, and scripts use them to scale decimal numbers.
  if (base === 10 && Number.isInteger(exponent) && Math.abs(exponent) < 400) return Number(`1e${exponent}`);
  return base ** exponent;
}

/** Evaluates `a .. b .. c`, which associates to the right. */
export function concatenate(runtime: Runtime, operands: readonly Value[]): Value {
  let right = operands[operands.length - 1];
  let isNewString = false;
  for (let at = operands.length - 2; at >= 0; at -= 1) {
    const left = operands[at];
    const a = toTextSpendingCpuSteps(runtime, left);
    const b = toTextSpendingCpuSteps(runtime, right);
    if (a !== undefined && b !== undefined) {
      // A measurement would miss the part that is already joined, so the whole must fit.
      runtime.checkFits(a.length + b.length);
      runtime.allocateString(a.length + (isNewString ? 0 : b.length));
      right = a + b;
      isNewString = true;
      continue;
    }
    const handler = runtime.metamethod(left, '__concat') ?? runtime.metamethod(right, '__concat');
    if (handler === undefined) {
      const culprit = a === undefined ? at : at + 1;
      throw runtime.typeError('concatenate', culprit === at ? left : right, operandName(runtime, culprit));
    }
    right = callHandler(runtime, handler, left, isNewString ? runtime.materialize(right as string) : right);
    isNewString = false;
  }
  return isNewString ? runtime.materialize(right as string) : right;
}

/** Compares two tables that are not the same table. */
export function tablesEqual(runtime: Runtime, left: LuaTable, right: LuaTable): boolean {
  return compareByHandler(runtime, '__eq', left, right) ?? false;
}

export function lessThan(runtime: Runtime, left: Value, right: Value): boolean {
  if (typeof left === 'number' && typeof right === 'number') return left < right;
  runtime.spendOnScan(left);
  if (typeof left === 'string' && typeof right === 'string') return left < right;
  return compareByHandler(runtime, '__lt', left, right) ?? failToCompare(runtime, left, right);
}

export function lessOrEqual(runtime: Runtime, left: Value, right: Value): boolean {
  if (typeof left === 'number' && typeof right === 'number') return left <= right;
  runtime.spendOnScan(left);
  if (typeof left === 'string' && typeof right === 'string') return left <= right;
  return (
    compareByHandler(runtime, '__le', left, right) ??
    !(compareByHandler(runtime, '__lt', right, left) ?? failToCompare(runtime, left, right))
  );
}

/** Returns `undefined` unless both operands have the same handler for the event. */
function compareByHandler(runtime: Runtime, event: string, left: Value, right: Value): boolean | undefined {
  const handler = runtime.metamethod(left, event);
  if (handler === undefined || handler !== runtime.metamethod(right, event)) return undefined;
  return isTruthy(callHandler(runtime, handler, left, right));
}

function failToCompare(runtime: Runtime, left: Value, right: Value): never {
  const [a, b] = [typeName(left), typeName(right)];
  throw runtime.error(a === b ? `attempt to compare two ${a} values` : `attempt to compare ${a} with ${b}`);
}

function callHandler(runtime: Runtime, handler: Value, left: Value, right: Value): Value {
  const isCallable = handler instanceof LuaFunction || runtime.metamethod(handler, '__call') instanceof LuaFunction;
  if (!isCallable) throw runtime.typeError('call', handler, undefined);
  return firstResultOf(runtime.callAtSite(handler, [left, right]));
}

function operandName(runtime: Runtime, operand: number): string | undefined {
  return runtime.frame.site?.describeOperand(operand);
}
