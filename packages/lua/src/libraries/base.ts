/**
 * Lua's basic functions (Lua 5.1 manual, section 5.1), without those that Redis removes, such as `print` or `setfenv`.
 */
import { parseInteger } from '../numbers/parse.ts';
import { LuaError } from '../runtime/errors.ts';
import { HostFunction, MAX_RESULTS, type Arguments, type LibraryMembers } from '../runtime/host-function.ts';
import { toTextSpendingCpuSteps, toNumber, toText } from '../runtime/operators.ts';
import { errorLocationPrefix, type Runtime } from '../runtime/runtime.ts';
import { LuaTable } from '../runtime/table.ts';
import {
  firstResultOf,
  isTruthy,
  resultListOf,
  LuaFunction,
  NO_VALUES,
  typeName,
  Userdata,
} from '../runtime/values.ts';
import type { CallResults, Value } from '../runtime/values.ts';
import { checkWritable, nextOccupiedTableSlot, rawSet } from './raw-access.ts';

const COLLECTOR_OPTIONS = ['stop', 'restart', 'collect', 'count', 'step', 'setpause', 'setstepmul'];
const ADDRESS_BYTES = 64;

export function baseLibrary(runtime: Runtime): LibraryMembers {
  const nextFunction = new HostFunction(runtime, next);
  const nextItemFunction = new HostFunction(runtime, nextItem);
  const addresses = new Addresses();
  return {
    _VERSION: 'Lua 5.1',
    assert,
    collectgarbage,
    error,
    gcinfo: () => Math.floor(runtime.allocatedBytes / 1024),
    getmetatable,
    ipairs: (args) => [nextItemFunction, args.table(0), 0],
    next: nextFunction,
    pairs: (args) => [nextFunction, args.table(0), undefined],
    pcall,
    rawequal,
    rawget,
    rawset,
    select,
    setmetatable,
    tonumber,
    tostring: (args) => tostring(args.any(0), runtime, addresses),
    type: (args) => typeName(args.any(0)),
    unpack,
    xpcall,
  };
}

function assert(args: Arguments, runtime: Runtime): CallResults {
  if (isTruthy(args.any(0))) return args.values;
  throw runtime.error(args.string(1, 'assertion failed!'));
}

function error(args: Arguments, runtime: Runtime): never {
  const level = args.int32(1, 1);
  const message = toText(args.values[0]);
  if (message === undefined || level <= 0) throw runtime.errorWithValue(args.values[0]);
  throw runtime.errorWithValue(runtime.counted(errorLocationPrefix(runtime.siteAt(level)) + message));
}

function pcall(args: Arguments, runtime: Runtime): CallResults {
  const outcome = protectedCall(runtime, args.any(0), args.values.slice(1));
  if (!(outcome instanceof LuaError)) return [true, ...resultListOf(outcome)];
  if (!(outcome.value instanceof LuaTable)) return [false, outcome.value];
  // Redis 7 raises the errors of commands as tables. Its `pcall` returns their text, as earlier versions did.
  const message = outcome.value.get('err');
  return toText(message) === undefined ? [false, outcome.value, message] : [false, message];
}

function xpcall(args: Arguments, runtime: Runtime): CallResults {
  const handler = args.any(1);
  const outcome = protectedCall(runtime, args.values[0], NO_VALUES);
  if (!(outcome instanceof LuaError)) return [true, ...resultListOf(outcome)];
  const handled = handler instanceof LuaFunction ? protectedCall(runtime, handler, [outcome.value]) : outcome;
  return [false, handled instanceof LuaError ? 'error in error handling' : firstResultOf(handled)];
}

/** Catches only Lua errors. Exceeded limits and the host's exceptions pass through. */
function protectedCall(runtime: Runtime, callee: Value, args: readonly Value[]): CallResults | LuaError {
  const { frame } = runtime;
  try {
    const results = runtime.call(callee, args);
    runtime.spend(resultListOf(results).length >>> 2);
    return results;
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    runtime.frame = frame;
    return error;
  }
}

/** JavaScript manages the memory, so the options have no effect. They return the results of a default collector. */
function collectgarbage(args: Arguments, runtime: Runtime): Value {
  const option = args.option(0, COLLECTOR_OPTIONS, 'collect');
  if (option === 'count') return runtime.allocatedBytes / 1024;
  if (option === 'step') return true;
  return option.startsWith('set') ? 200 : 0;
}

function getmetatable(args: Arguments, runtime: Runtime): Value {
  const metatable = runtime.metatableOf(args.any(0));
  return metatable?.get('__metatable') ?? metatable;
}

function setmetatable(args: Arguments, runtime: Runtime): Value {
  const table = args.table(0);
  const metatable = args.values[1];
  if (args.count < 2 || !(metatable === undefined || metatable instanceof LuaTable)) {
    throw args.error(1, 'nil or table expected');
  }
  if (runtime.metamethod(table, '__metatable') !== undefined)
    throw runtime.error('cannot change a protected metatable');
  checkWritable(runtime, table);
  table.metatable = metatable;
  return table;
}

function next(args: Arguments, runtime: Runtime): CallResults {
  const table = args.table(0);
  const key = args.values[1];
  runtime.spendOnScan(key);
  const start = key === undefined ? 0 : table.positionAfter(key);
  if (start < 0) throw runtime.errorWithValue("invalid key to 'next'");
  const position = nextOccupiedTableSlot(runtime, table, start);
  return position < 0 ? undefined : [table.keyAt(position), table.valueAt(position)];
}

function nextItem(args: Arguments): CallResults {
  const index = args.int32(1) + 1;
  const value = args.table(0).get(index);
  return value === undefined ? NO_VALUES : [index, value];
}

function rawequal(args: Arguments, runtime: Runtime): boolean {
  runtime.spendOnScan(args.values[0]);
  return args.any(0) === args.any(1);
}

function rawget(args: Arguments, runtime: Runtime): Value {
  runtime.spendOnScan(args.values[1]);
  return args.table(0).get(args.any(1));
}

function rawset(args: Arguments, runtime: Runtime): Value {
  rawSet(runtime, args.table(0), args.any(1), args.any(2));
  return args.values[0];
}

function select(args: Arguments): CallResults {
  const selector = args.values[0];
  if (typeof selector === 'string' && selector.startsWith('#')) return args.count - 1;
  const index = args.int32(0);
  const start = index < 0 ? args.count + index : index;
  if (start < 1) throw args.error(0, 'index out of range');
  return args.values.slice(start);
}

function unpack(args: Arguments, runtime: Runtime): CallResults {
  const table = args.table(0);
  const first = args.int32(1, 1);
  const last = args.int32(2, runtime.lengthOf(table));
  if (last - first + 1 + args.count > MAX_RESULTS) throw runtime.error('too many results to unpack');
  const values: Value[] = [];
  for (let index = first; index <= last; index += 1) values.push(table.get(index));
  runtime.spend(values.length);
  return values;
}

function tonumber(args: Arguments, runtime: Runtime): Value {
  const base = args.count < 2 ? 10 : args.int32(1, 10);
  if (base === 10) return toNumber(runtime, args.any(0));
  const text = args.string(0);
  if (base < 2 || base > 36) throw args.error(1, 'base out of range');
  runtime.spend(text.length);
  return parseInteger(text, base);
}

function tostring(value: Value, runtime: Runtime, addresses: Addresses): Value {
  if (typeof value === 'string') return value;
  if (typeof value !== 'object')
    return runtime.counted(toTextSpendingCpuSteps(runtime, value) ?? String(value ?? 'nil'));
  if (value instanceof Userdata) return value.text;
  const handler = runtime.metamethod(value, '__tostring');
  if (handler !== undefined) return firstResultOf(runtime.call(handler, [value]));
  runtime.allocate(ADDRESS_BYTES);
  return runtime.counted(`${typeName(value)}: 0x${addresses.of(value).toString(16).padStart(12, '0')}`);
}

/** Numbers the tables and functions that `tostring` has seen. The numbers stand in for Lua's memory addresses. */
class Addresses {
  readonly #known = new WeakMap<object, number>();
  #count = 0;

  of(value: object): number {
    if (!this.#known.has(value)) this.#known.set(value, (this.#count += 1));
    return this.#known.get(value) as number;
  }
}
