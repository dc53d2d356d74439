/** Replication messages survive a round trip, and malformed input is rejected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import * as fc from 'fast-check';
import {
  decodeReplicationMessage,
  encodeReplicationMessage,
  encodeReplicationMessageInParts,
} from '../../../src/replication/codec/codec.ts';
import { NO_LOG_ENTRIES, packEntries } from '../../../src/replication/codec/entries.ts';
import { MessageItemWriter } from '../../../src/replication/codec/item-writer.ts';
import { REPLICATION_LIMITS as LIMITS } from '../../../src/replication/codec/limits.ts';
import type { ElectionMessage, VoteRequest, Append, Message } from '../../../src/replication/messages.ts';
import { arbitraryMessage } from './arbitrary-message.ts';

const APPEND: Append = {
  type: 'append',
  stream: { boot: 12, count: 40 },
  number: 8_123_456,
  committed: 8_123_440,
  stamp: 1_800_000_000_000_000,
  sentMs: 123_456_789.125,
  left: [],
  entries: NO_LOG_ENTRIES,
  requests: [],
  receipt: undefined,
  probes: [],
  pieces: [],
  catchUps: [],
  handOvers: [],
  horizon: 0,
  settled: [],
};

/** Returns `undefined` if the input is rejected. Any other error is a bug. */
function decoded(bytes: Uint8Array): Message | undefined {
  try {
    return decodeReplicationMessage(bytes);
  } catch (error: unknown) {
    assert.ok(error instanceof CodecError, String(error));
    return undefined;
  }
}

function ballotOf(voteRequests: readonly VoteRequest[]): ElectionMessage {
  return { type: 'ballot', voteRequests, votes: [], refusals: [] };
}

test('long fields are not copied, and the parts decode to the same message', () => {
  const changes = Uint8Array.from({ length: 100_000 }, (_, at) => at % 251);
  const entries = packEntries([{ partition: 3, changes }]);
  const term = { placement: 1, count: 2, node: 3 };
  const pieces = [{ partition: 4, term, changes: changes.subarray(9), isFirst: false, inPlace: false }];
  const append = { ...APPEND, entries, pieces, horizon: 77 };
  const writer = new MessageItemWriter(1000);
  const { body, moreParts = [] } = encodeReplicationMessageInParts(append, writer);
  assert.equal(moreParts.filter(({ buffer }) => buffer === changes.buffer).length, 2);
  assert.deepEqual(decodeReplicationMessage(concatBytes([body, ...moreParts])), append);
  const next = { body: encodeReplicationMessage(APPEND), moreParts: undefined };
  assert.deepEqual(encodeReplicationMessageInParts(APPEND, writer), next, 'the writer can be reused');
});

test('every replication message survives an encoding round trip', async () => {
  await fc.assert(
    fc.property(arbitraryMessage, (drawn) =>
      assert.deepEqual(decodeReplicationMessage(encodeReplicationMessage(drawn)), drawn),
    ),
    { numRuns: 1000 },
  );
});

test('a mutated message is either rejected or re-encodes to the same bytes', async () => {
  let refused = 0;
  let read = 0;
  const change = fc.record({ at: fc.nat(), to: fc.oneof(fc.constant(0xff), fc.nat(255)), isEarly: fc.boolean() });
  const changes = fc.array(change, { minLength: 1, maxLength: 3 });
  const mutated = fc.property(arbitraryMessage, changes, fc.option(fc.nat()), (drawn, edits, cut) => {
    const bytes = encodeReplicationMessage(drawn).slice();
    // About half of the edits hit the first 40 bytes, where the count and length fields are.
    for (const { at, to, isEarly } of edits) bytes[at % (isEarly ? Math.min(40, bytes.length) : bytes.length)] = to;
    const part = cut === null || cut % 4 > 0 ? bytes : bytes.subarray(0, cut % bytes.length);
    const back = decoded(part);
    if (back === undefined) refused += 1;
    else {
      assert.deepEqual(encodeReplicationMessage(back), Uint8Array.from(part));
      read += 1;
    }
  });
  await fc.assert(mutated, { numRuns: 2000 });
  assert.ok(refused > 200 && read > 200, `${refused} refused, ${read} read`);
});

test('a message that is truncated or has a trailing byte is rejected', async () => {
  const whole = fc.property(arbitraryMessage, (drawn) => {
    const bytes = encodeReplicationMessage(drawn);
    for (let end = 0; end < bytes.length; end += 1) assert.equal(decoded(bytes.subarray(0, end)), undefined);
    assert.equal(decoded(Uint8Array.from([...bytes, 0])), undefined);
  });
  await fc.assert(whole, { numRuns: 30 });
});

test('a message with an unknown version, type or field is rejected', () => {
  const bytes = encodeReplicationMessage(APPEND);
  assert.throws(() => decodeReplicationMessage(bytes.with(0, 2)), /unsupported version 2; expected 1/);
  assert.throws(() => decodeReplicationMessage(bytes.with(1, 4)), /unknown message type/);
  assert.throws(() => decodeReplicationMessage(encodeReplicationMessage(ballotOf([])).with(2, 0x80)), /unknown field/);
});

test('an item count above the remaining bytes or the limit is rejected before allocating', () => {
  // A ballot's count of vote requests: first more than the remaining bytes, then more than a message may have.
  assert.throws(
    () => decodeReplicationMessage(Uint8Array.of(1, 2, 1, 0xff, 0xff, 0x0f, 0)),
    /need 262143 bytes, have 1/,
  );
  const many = new Uint8Array(LIMITS.items + 8);
  many.set([1, 2, 1, 0x81, 0x80, 0x10]);
  assert.throws(() => decodeReplicationMessage(many), /invalid item count: 262145/);
});

test('the encoder also enforces the limits on item count and message size', () => {
  const left = Array.from({ length: LIMITS.items }, (_, at) => at);
  assert.equal(
    (decodeReplicationMessage(encodeReplicationMessage({ ...APPEND, left })) as Append).left.length,
    LIMITS.items,
  );
  assert.throws(() => encodeReplicationMessage({ ...APPEND, left: [...left, 0] }), CodecError);
  const entries = packEntries([{ partition: 0, changes: new Uint8Array(LIMITS.messageBytes) }]);
  assert.throws(() => encodeReplicationMessage({ ...APPEND, entries }), CodecError);
  assert.throws(() => decodeReplicationMessage(new Uint8Array(LIMITS.messageBytes + 1)), /24117249 bytes/);
});

test('an empty append encodes to 30 bytes, an entry adds 8 of overhead, and 256 vote requests take 739', () => {
  assert.equal(encodeReplicationMessage(APPEND).length, 30);
  const entries = packEntries(
    Array.from({ length: 100 }, (_, at) => ({ partition: at * 37, changes: new Uint8Array(200) })),
  );
  assert.equal(encodeReplicationMessage({ ...APPEND, entries }).length, 30 + 1 + 100 * (8 + 200));
  const last = { placement: 3, count: 7, node: 2 };
  const request = { term: { placement: 3, count: 8, node: 1 }, position: { term: last, number: 8_123_456 } };
  const rest = { ...request, isPreVote: false, released: undefined };
  const scattered = Array.from({ length: 256 }, (_, at) => ({ partition: at * 3, ...rest }));
  assert.equal(encodeReplicationMessage(ballotOf(scattered)).length, 739);
  const adjacent = scattered.map((one, partition) => ({ ...one, partition }));
  assert.equal(encodeReplicationMessage(ballotOf(adjacent)).length, 271);
});

test('decoded entries are views of the input buffer, and other byte fields are copies', () => {
  const changes = new Uint8Array(100).fill(7);
  const piece = { partition: 5, term: { placement: 1, count: 1, node: 1 }, changes, isFirst: false, inPlace: false };
  const bytes = encodeReplicationMessage({
    ...APPEND,
    entries: packEntries([{ partition: 5, changes }]),
    pieces: [piece],
  });
  const { entries, pieces } = decodeReplicationMessage(bytes) as Append;
  bytes.fill(0);
  assert.deepEqual([entries.changes, pieces], [new Uint8Array(100), [piece]]);
});
