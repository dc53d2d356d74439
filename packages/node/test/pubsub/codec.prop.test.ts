/** Lists of messages and counts survive encoding, and malformed lists are rejected with a `CodecError`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ByteWriter } from '@torc/base/byte-writer';
import { latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { TOPIC_KINDS } from '@torc/wire/peer/pubsub-messages';
import { readMessagesAndSubscriberCounts, writeSubscriberCount, writeMessage } from '../../src/pubsub/codec.ts';

const OPTIONS = { seed: 1, numRuns: 300 };
const bytes = fc.uint8Array({ maxLength: 200, size: 'max' });
const message = fc.record({ kind: fc.constantFrom('channel', 'shard'), channel: bytes, payload: bytes });
const count = fc.record({
  kind: fc.constantFrom(...TOPIC_KINDS),
  name: bytes.map((name) => latin1Text(name)),
  count: fc.nat(),
});

test('a list of messages and subscriber counts survives an encoding round trip', async () => {
  const property = fc.property(fc.array(message), fc.array(count), (messages, counts) => {
    const writer = new ByteWriter();
    for (const one of messages) writeMessage(writer, one);
    for (const one of counts) writeSubscriberCount(writer, one);
    assert.deepEqual(readMessagesAndSubscriberCounts(writer.written), structuredClone({ messages, counts }));
  });
  await fc.assert(property, OPTIONS);
});

test('a truncated message and an unknown type are rejected', async () => {
  const property = fc.property(message, fc.nat(), (one, cut) => {
    const writer = new ByteWriter();
    writeMessage(writer, one);
    assert.throws(
      () => readMessagesAndSubscriberCounts(writer.written.subarray(0, 1 + (cut % (writer.end - 1)))),
      CodecError,
    );
  });
  await fc.assert(property, OPTIONS);
  assert.throws(() => readMessagesAndSubscriberCounts(Uint8Array.of(5, 0, 0)), /unknown item type 5/);
});
