/** `redis.register_function`, with which the body of a function library declares its functions. */
import { forEachEntry } from '@torc/lua/libraries/raw-access';
import type { Arguments } from '@torc/lua/runtime/host-function';
import { toText } from '@torc/lua/runtime/operators';
import type { Runtime } from '@torc/lua/runtime/runtime';
import { LuaTable } from '@torc/lua/runtime/table';
import { LuaFunction, type Value } from '@torc/lua/runtime/values';
import { redisLuaError } from './redis-library.ts';
import { INVALID_LIBRARY_NAME_ERROR, isValidFunctionOrLibraryName, SCRIPT_FLAGS } from './shebang.ts';

export interface FunctionInfo {
  readonly name: string;
  readonly description: string | undefined;
  readonly flags: readonly string[];
}

export interface RegisteredLuaFunction extends FunctionInfo {
  readonly callback: LuaFunction;
}

const FIELDS: readonly Value[] = ['function_name', 'callback', 'description', 'flags'];

/** Adds a function to `registered`, whose keys are in lower case because FCALL ignores the case of a name. */
export function registerFunction(
  registered: Map<string, RegisteredLuaFunction>,
  { values }: Arguments,
  runtime: Runtime,
): void {
  if (values.length < 1 || values.length > 2) {
    throw redisLuaError(runtime, 'wrong number of arguments to redis.register_function');
  }
  const registration = values.length === 1 ? fromTable(values[0], runtime) : fromPair(values, runtime);
  runtime.allocateString(registration.name.length + (registration.description?.length ?? 0));
  if (!isValidFunctionOrLibraryName(registration.name)) throw redisLuaError(runtime, INVALID_LIBRARY_NAME_ERROR);
  const key = registration.name.toLowerCase();
  if (registered.has(key)) throw redisLuaError(runtime, 'Function already exists in the library');
  registered.set(key, registration);
}

function fromPair([given, callback]: readonly Value[], runtime: Runtime): RegisteredLuaFunction {
  const name = toText(given);
  if (name === undefined) throw redisLuaError(runtime, 'first argument to redis.register_function must be a string');
  if (callback instanceof LuaFunction) return { name, callback, description: undefined, flags: [] };
  throw redisLuaError(runtime, 'second argument to redis.register_function must be a function');
}

function fromTable(table: Value, runtime: Runtime): RegisteredLuaFunction {
  if (!(table instanceof LuaTable)) {
    throw redisLuaError(
      runtime,
      'calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).',
    );
  }
  forEachEntry(runtime, table, (key) => {
    if (!FIELDS.includes(key)) throw redisLuaError(runtime, 'unknown argument given to redis.register_function');
  });
  const name = textField(table, 'function_name', runtime);
  const description = textField(table, 'description', runtime);
  const flags = flagsOf(table.get('flags'), runtime);
  const callback = table.get('callback');
  if (callback !== undefined && !(callback instanceof LuaFunction)) {
    throw redisLuaError(runtime, 'callback argument given to redis.register_function must be a function');
  }
  if (name === undefined) throw redisLuaError(runtime, 'redis.register_function must get a function name argument');
  if (callback === undefined) throw redisLuaError(runtime, 'redis.register_function must get a callback argument');
  return { name, callback, description, flags };
}

function textField(table: LuaTable, field: string, runtime: Runtime): string | undefined {
  const value = table.get(field);
  const text = toText(value);
  if (value === undefined || text !== undefined) return text;
  throw redisLuaError(runtime, `${field} argument given to redis.register_function must be a string`);
}

function flagsOf(list: Value, runtime: Runtime): readonly string[] {
  if (list === undefined) return [];
  if (!(list instanceof LuaTable)) {
    throw redisLuaError(
      runtime,
      'flags argument to redis.register_function must be a table representing function flags',
    );
  }
  const given = new Set<Value>();
  for (let index = 1; list.get(index) !== undefined; index += 1) {
    runtime.spend(1);
    given.add(list.get(index));
  }
  const flags = SCRIPT_FLAGS.filter((flag) => given.has(flag));
  if (flags.length < given.size) throw redisLuaError(runtime, 'unknown flag given');
  return flags;
}
