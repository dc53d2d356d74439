/**
 * Decodes a node of a stream: a listpack of entries whose IDs are relative to the node's own ID.
 *
 *     node  = live count | deleted count | field count | field* | 0 | entry*
 *     entry = flags | ms difference | sequence difference | (value* | field count | (field value)*) | item count
 *
 * An entry has only values if its fields are those of the node.
 */
import { CodecError } from '@torc/base/errors';
import { listpackItems } from '../encodings/listpack.ts';
import { itemAsBytes, itemAsInteger, nextItem, type PackedItems } from '../encodings/packed-item.ts';
import type { EntryId, StreamEntry } from '../events.ts';
import { STREAM_ENTRY_DELETED, STREAM_ENTRY_SAME_FIELDS } from '../format.ts';

/** An entry is decoded whole, and each of its strings takes about 100 bytes of memory, even if it is empty. */
export const MAX_ENTRY_FIELDS = 131_072;

/** Yields the live entries. It ends with `undefined` if an entry has too many fields. */
export function* readStreamNodeEntries(
  nodeId: EntryId,
  listpack: Uint8Array,
): Generator<StreamEntry | undefined, void, void> {
  const items = listpackItems(listpack);
  const entryCount = nextCount(items) + nextCount(items);
  const nodeFieldCount = nextCount(items);
  if (nodeFieldCount > MAX_ENTRY_FIELDS) return yield;
  const nodeFields = Array.from({ length: nodeFieldCount }, () => itemAsBytes(nextItem(items)));
  nextItem(items);
  for (let left = entryCount; left > 0; left -= 1) {
    const flags = nextCount(items);
    const id = { ms: nextSum(items, nodeId.ms), sequence: nextSum(items, nodeId.sequence) };
    const hasNodeFields = (flags & STREAM_ENTRY_SAME_FIELDS) !== 0;
    const fieldCount = hasNodeFields ? nodeFieldCount : nextCount(items);
    if (fieldCount > MAX_ENTRY_FIELDS) return yield;
    if (fieldCount === 0) throw new CodecError('a stream entry has no fields');
    const strings: Uint8Array[] = [];
    for (let index = 0; index < fieldCount; index += 1) {
      strings.push(hasNodeFields ? (nodeFields[index] as Uint8Array) : itemAsBytes(nextItem(items)));
      strings.push(itemAsBytes(nextItem(items)));
    }
    nextItem(items);
    if ((flags & STREAM_ENTRY_DELETED) === 0) yield { id, strings };
  }
  if (!items.next().done) throw new CodecError('a stream node has more entries than it declares');
}

function nextCount(items: PackedItems): number {
  const count = Number(itemAsInteger(nextItem(items)));
  if (count < 0) throw new CodecError('a stream node has a negative count');
  return count;
}

function nextSum(items: PackedItems, base: bigint): bigint {
  return BigInt.asUintN(64, base + BigInt(itemAsInteger(nextItem(items))));
}
