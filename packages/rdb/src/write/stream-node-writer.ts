/** Encodes one node of a stream, in the layout that `read/stream-node.ts` describes. */
import { sameBytes } from '@torc/base/bytes';
import { ListpackWriter } from '../encodings/listpack.ts';
import type { StreamEntry } from '../events.ts';
import { STREAM_ENTRY_SAME_FIELDS } from '../format.ts';
import type { RdbOutput } from './rdb-output.ts';

const ID_BYTES = 16;

/** The entries must be in ascending order. The node takes its ID and its fields from the first. */
export function writeStreamNode(out: RdbOutput, entries: readonly [StreamEntry, ...StreamEntry[]]): void {
  const [{ id: nodeId, strings: firstStrings }] = entries;
  const nodeFields = firstStrings.filter((_, index) => index % 2 === 0);
  const listpack = new ListpackWriter();
  for (const count of [entries.length, 0, nodeFields.length]) listpack.integer(count);
  for (const field of nodeFields) listpack.string(field);
  listpack.integer(0);
  for (const { id, strings } of entries) {
    const fieldCount = strings.length / 2;
    const hasNodeFields =
      fieldCount === nodeFields.length &&
      nodeFields.every((field, index) => sameBytes(field, strings[2 * index] as Uint8Array));
    listpack.integer(hasNodeFields ? STREAM_ENTRY_SAME_FIELDS : 0);
    listpack.integer(BigInt.asIntN(64, id.ms - nodeId.ms));
    listpack.integer(BigInt.asIntN(64, id.sequence - nodeId.sequence));
    if (!hasNodeFields) listpack.integer(fieldCount);
    for (const [index, string] of strings.entries()) if (!hasNodeFields || index % 2 === 1) listpack.string(string);
    listpack.integer(hasNodeFields ? 3 + fieldCount : 4 + strings.length);
  }
  out.length(ID_BYTES);
  out.u64BigEndian(nodeId.ms);
  out.u64BigEndian(nodeId.sequence);
  out.string(listpack.finish());
}
