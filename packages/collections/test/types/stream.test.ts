/** Pins the bytes of `docs/internals/formats/stream.md`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteSpan } from '../../src/pages/span.ts';
import { DEFAULT_TREE_SIZE_LIMITS } from '../../src/pages/tree-size-limits.ts';
import type { Tree } from '../../src/tree/tree.ts';
import { CONSUMER_GROUPS_TREE_INDEX, Stream, EMPTY_STREAM_TEMPLATE } from '../../src/types/stream.ts';
import { encodeEntry, encodedEntryBytes, EntryReader } from '../../src/types/stream-entry.ts';
import { StreamGroup } from '../../src/types/stream-group.ts';
import { StreamId } from '../../src/types/stream-id.ts';
import { MemoryStore } from '../memory-store.ts';

const ID = '00000000000000010000000000000002';

const hex = (span: ByteSpan): string => Buffer.from(span.view()).toString('hex');

function dump(tree: Tree): string[] {
  const cursor = tree.cursor();
  return Array.from({ length: tree.count }, (_, rank) => {
    cursor.seekRank(rank);
    return `${hex(cursor.key())} ${hex(cursor.value())}`;
  });
}

test('a stream is encoded as the format documentation describes', () => {
  const stream = new Stream(new MemoryStore(DEFAULT_TREE_SIZE_LIMITS, EMPTY_STREAM_TEMPLATE).open());
  const id = new StreamId(1, 2);
  const strings = { bytes: Buffer.from('abc'), starts: [0, 1], ends: [1, 3], count: 2 };
  stream.append(id, encodeEntry(strings, 0, encodedEntryBytes(strings, 0)));
  const group = StreamGroup.create(stream, ByteSpan.of(Buffer.from('g')));
  group.lastDeliveredId = id;
  group.entriesRead = 1;
  group.save();
  const { number } = group.addConsumer(ByteSpan.of(Buffer.from('c')), 7);
  group.setPending({ id, owner: number, deliveredAtMs: 8, deliveries: 9 });

  assert.equal(hex(stream.collection.field(0, 48)), `${ID}0000000000000001${'0'.repeat(32)}0000000000000002`);
  assert.deepEqual(dump(stream.entries), [`${ID} 020161026263`]);
  assert.deepEqual(dump(stream.collection.tree(CONSUMER_GROUPS_TREE_INDEX)), [
    `0000000000000067 000000000001${ID}0000000000000002`,
    '0000000000010063 0000000000020000000000000007',
    '00000000000101000000000002 63',
    `00000000000102${ID} 00000000000200000000000000080000000000000009`,
    `00000000000103000000000002${ID} `,
  ]);
});

test('reading a truncated stream entry throws an error that says it is truncated', () => {
  const reader = new EntryReader(ByteSpan.of(Uint8Array.of(2, 1, 0x61, 2, 0x62)));
  reader.next();
  assert.throws(() => reader.next(), /truncated/);
});
