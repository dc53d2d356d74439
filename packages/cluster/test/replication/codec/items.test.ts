/**
 * Tests the encoding of message items with more than eight fields, which need another header byte before the ninth
 * field.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageItemReader } from '../../../src/replication/codec/item-reader.ts';
import { MessageItemWriter } from '../../../src/replication/codec/item-writer.ts';

const FIELDS = 19;

test('nested list items with 19 fields each survive an encoding round trip, as do the fields around them', () => {
  const inner = Array.from({ length: FIELDS }, (_, at) => at % 3);
  const writer = new MessageItemWriter();
  writer.head();
  writer.flag(true);
  writer.list([inner, inner], (_, item) => {
    for (const value of item) writer.number(value);
  });
  for (const value of inner) writer.number(value);

  const reader = new MessageItemReader(writer.written);
  const readInner = (): number[] => inner.map(() => reader.number());
  reader.head();
  assert.ok(reader.flag());
  assert.deepEqual(reader.list(readInner), [inner, inner]);
  assert.deepEqual(readInner(), inner);
  reader.tail();
  assert.ok(reader.isDone);
});
