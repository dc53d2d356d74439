/** Compiles table constructors, and reads and writes of fields and globals. */
import type { Frame, OperationSourceLocation } from '../runtime/frame.ts';
import { assignIndex, index, tableAssignmentError } from '../runtime/operators.ts';
import { ARRAY_ENTRY_BYTES, LuaTable, EMPTY_TABLE_HEAP_BYTES } from '../runtime/table.ts';
import { tableLiteralCapacity, roundUpToPowerOfTwo } from '../runtime/table-sizes.ts';
import { resultListOf, type Value } from '../runtime/values.ts';
import type { Global, IndexExpression, TableConstructor } from '../syntax/tree.ts';
import { compileMultiValue, ExpressionList } from './calls.ts';
import { shortStringConstantOf, operationSourceLocationOf, type Compiler, type CompiledExpression } from './code.ts';
import { FieldInlineCache } from './field-inline-cache.ts';
import { Operand } from './operand.ts';
import { compileOperands } from './variables.ts';

/** Lua stores the positional items of a constructor in batches, each of which overrides earlier keyed fields. */
const ITEMS_PER_BATCH = 50;

export function compileGlobal(compiler: Compiler, node: Global): CompiledExpression {
  const reader = globalReaderOf(compiler, node);
  return (frame) => reader.read(frame, frame.runtime.globals);
}

function globalReaderOf(compiler: Compiler, { name, line }: Global): FieldInlineCache {
  return new FieldInlineCache(name, operationSourceLocationOf(compiler, line, []));
}

export function compileIndex(compiler: Compiler, node: IndexExpression): CompiledExpression {
  const site = operationSourceLocationOf(compiler, node.line, [node.object]);
  const name = shortStringConstantOf(node.key);
  if (name !== undefined) {
    const [reader, table] = [new FieldInlineCache(name, site), new Operand(compiler, node.object)];
    return (frame) => reader.read(frame, table.code === undefined ? table.read(frame) : table.code(frame));
  }
  if (node.key.kind === 'constant') {
    const key = node.key.value;
    if (node.object.kind === 'global') {
      // This is `KEYS[1]` or `ARGV[1]`.
      const reader = globalReaderOf(compiler, node.object);
      return (frame) => tableElement(frame, site, reader.read(frame, frame.runtime.globals), key);
    }
    const table = new Operand(compiler, node.object);
    return (frame) => tableElement(frame, site, table.code === undefined ? table.read(frame) : table.code(frame), key);
  }
  const [objectOf, keyOf] = compileOperands(compiler, node.object, node.key);
  return (frame) => tableElement(frame, site, objectOf(frame), keyOf(frame));
}

function tableElement(frame: Frame, site: OperationSourceLocation, object: Value, key: Value): Value {
  if (object instanceof LuaTable) {
    frame.runtime.spendOnScan(key);
    const value = object.get(key);
    if (value !== undefined || object.metatable === undefined) return value;
  }
  frame.site = site;
  return index(frame.runtime, object, key);
}

export function assignTableElement(
  frame: Frame,
  site: OperationSourceLocation,
  object: Value,
  key: Value,
  value: Value,
): void {
  if (object instanceof LuaTable && object.metatable === undefined && tableAssignmentError(object, key) === undefined) {
    frame.runtime.store(object, key, value);
  } else {
    frame.site = site;
    assignIndex(frame.runtime, object, key, value);
  }
}

export function compileTable(compiler: Compiler, node: TableConstructor): CompiledExpression {
  if (node.fields.some(({ key }) => key !== undefined)) return compileTableWithKeys(compiler, node);
  const list = new ExpressionList(
    compiler,
    node.fields.map(({ value }) => value),
  );
  const { length } = node.fields;
  const arraySize = reservedArraySize(node);
  return (frame) => {
    // The listed items are counted first, because they stay in memory while a later item makes a recursive call.
    frame.runtime.allocate(EMPTY_TABLE_HEAP_BYTES + length * ARRAY_ENTRY_BYTES);
    const items = list.evaluate(frame);
    if (items.length > length) frame.runtime.allocate((items.length - length) * ARRAY_ENTRY_BYTES);
    return new LuaTable(items, Math.max(arraySize, items.length));
  };
}

function compileTableWithKeys(compiler: Compiler, node: TableConstructor): CompiledExpression {
  const last = node.fields.at(-1);
  const restOf = last !== undefined && last.key === undefined ? compileMultiValue(compiler, last.value) : undefined;
  const fields = (restOf === undefined ? node.fields : node.fields.slice(0, -1)).map(({ key, value }) => {
    if (key === undefined) return { keyOf: undefined, valueOf: compiler.expression(value) };
    const [keyOf, valueOf] = compileOperands(compiler, key, value);
    return { keyOf, valueOf };
  });
  const site = operationSourceLocationOf(compiler, node.line, []);
  const arraySize = reservedArraySize(node);
  const nodeCount = roundUpToPowerOfTwo(tableLiteralCapacity(fields.filter(({ keyOf }) => keyOf !== undefined).length));
  const hasItems = node.fields.some(({ key }) => key === undefined);
  return (frame) => {
    const { runtime } = frame;
    runtime.allocate(EMPTY_TABLE_HEAP_BYTES);
    const table = new LuaTable([], arraySize, nodeCount);
    const items: Value[] = [];
    let storedCount = 0;
    for (const { keyOf, valueOf } of fields) {
      if (keyOf !== undefined) assignTableElement(frame, site, table, keyOf(frame), valueOf(frame));
      else if (items.push(valueOf(frame)) === ITEMS_PER_BATCH) {
        storedCount = storeItems(frame, table, storedCount, items.splice(0));
      }
    }
    if (restOf !== undefined) for (const item of resultListOf(restOf(frame))) items.push(item);
    if (hasItems) storeItems(frame, table, storedCount, items);
    return table;
  };
}

/** Stores positional items after the first `storedCount`, and returns the new count. */
function storeItems({ runtime }: Frame, table: LuaTable, storedCount: number, items: readonly Value[]): number {
  runtime.spend(items.length >>> 1);
  table.reserveArray(storedCount + items.length, runtime);
  for (let at = 0; at < items.length; at += 1) table.set(storedCount + at + 1, items[at], runtime);
  return storedCount + items.length;
}

/** Lua reserves no room for a last item that can have several values. */
function reservedArraySize({ fields }: TableConstructor): number {
  const last = fields.at(-1);
  const isOpen = last !== undefined && last.key === undefined && ['call', 'vararg'].includes(last.value.kind);
  return tableLiteralCapacity(fields.filter(({ key }) => key === undefined).length - Number(isOpen));
}
