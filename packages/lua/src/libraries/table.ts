/** The `table` library (Lua 5.1 manual, section 5.5), with the functions of Lua 5.0 that Redis still has. */
import type { Arguments, LibraryMembers } from '../runtime/host-function.ts';
import { toTextSpendingCpuSteps } from '../runtime/operators.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { firstResultOf, NO_VALUES, typeName, type CallResults } from '../runtime/values.ts';
import { forEachEntry, nextOccupiedTableSlot, rawSet } from './raw-access.ts';
import { sort } from './sort.ts';
import { StringBuilder } from './string-builder.ts';

export const TABLE_LIBRARY: LibraryMembers = {
  concat,
  foreach,
  foreachi,
  getn: (args, runtime) => runtime.lengthOf(args.table(0)),
  insert,
  maxn,
  remove,
  setn: (args, runtime) => {
    args.table(0);
    throw runtime.error("'setn' is obsolete");
  },
  sort,
};

function concat(args: Arguments, runtime: Runtime): string {
  const separator = args.string(1, '');
  const table = args.table(0);
  const first = args.int32(2, 1);
  const last = args.int32(3, runtime.lengthOf(table));
  const result = new StringBuilder(runtime);
  for (let index = first; index <= last; index += 1) {
    const value = table.get(index);
    const text = toTextSpendingCpuSteps(runtime, value);
    if (text === undefined) {
      throw runtime.error(`invalid value (${typeName(value)}) at index ${index} in table for 'concat'`);
    }
    result.add(text);
    if (index < last && separator !== '') result.add(separator);
  }
  return result.finish();
}

function insert(args: Arguments, runtime: Runtime): CallResults {
  const table = args.table(0);
  if (args.count !== 2 && args.count !== 3) throw runtime.error("wrong number of arguments to 'insert'");
  const end = runtime.lengthOf(table) + 1;
  const position = args.count === 2 ? end : args.int32(1);
  for (let index = end; index > position; index -= 1) rawSet(runtime, table, index, table.get(index - 1));
  rawSet(runtime, table, position, args.values[args.count - 1]);
  return NO_VALUES;
}

function remove(args: Arguments, runtime: Runtime): CallResults {
  const table = args.table(0);
  const last = runtime.lengthOf(table);
  const position = args.int32(1, last);
  if (position < 1 || position > last) return NO_VALUES;
  const removed = table.get(position);
  for (let index = position; index < last; index += 1) rawSet(runtime, table, index, table.get(index + 1));
  rawSet(runtime, table, last, undefined);
  return removed;
}

function maxn(args: Arguments, runtime: Runtime): number {
  let largest = 0;
  forEachEntry(runtime, args.table(0), (key) => {
    if (typeof key === 'number' && key > largest) largest = key;
  });
  return largest;
}

function foreach(args: Arguments, runtime: Runtime): CallResults {
  const table = args.table(0);
  const visit = args.callback(1);
  for (let at = nextOccupiedTableSlot(runtime, table, 0); at >= 0; at = nextOccupiedTableSlot(runtime, table, at + 1)) {
    const result = firstResultOf(runtime.call(visit, [table.keyAt(at), table.valueAt(at)]));
    if (result !== undefined) return result;
  }
  return NO_VALUES;
}

function foreachi(args: Arguments, runtime: Runtime): CallResults {
  const table = args.table(0);
  const visit = args.callback(1);
  const length = runtime.lengthOf(table);
  for (let index = 1; index <= length; index += 1) {
    const result = firstResultOf(runtime.call(visit, [index, table.get(index)]));
    if (result !== undefined) return result;
  }
  return NO_VALUES;
}
