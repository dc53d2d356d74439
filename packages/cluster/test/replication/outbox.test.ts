/** Tests how a stream assembles appends, and the acknowledgements that are piggybacked on them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteRangeOfRecordChanges } from '../../src/replication/changes.ts';
import { unpackEntries } from '../../src/replication/codec/entries.ts';
import { type Ack, type Append, NODE_STOPPING_FLAG } from '../../src/replication/messages.ts';
import { Outbox, piggybackedAckToAckMessage as receiptAck } from '../../src/replication/outbox.ts';
import { OutgoingStreams } from '../../src/replication/leader/streams.ts';
import { NO_TERM } from '../../src/replication/term.ts';

const STREAM = { boot: 1, count: 1 };
const HEAD = { number: 1, committed: 0, sentMs: 0, stamp: 0, horizon: 0 };

const ackOf = (number: number): Ack => receiptAck({ stream: STREAM, number, echoMs: 0 });

/**
 * Simulates an event-loop turn with an append to `appendTo` and an acknowledgement to node 2. Returns the types of the
 * messages sent, with `both` for an append that carries the acknowledgement.
 */
function turn(outbox: Outbox, appendTo: number, ack: Ack, repeatMs: number): string[] {
  const stream = new OutgoingStreams().open(appendTo, STREAM);
  stream.forceSend();
  outbox.acknowledge(2, ack);
  outbox.send(appendTo, stream.append(HEAD) as Append);
  outbox.sendAcks(repeatMs);
  return outbox.takeSent().map(({ message }) => (message.type === 'append' && message.receipt ? 'both' : message.type));
}

test('acks are piggybacked on appends, and only the newest ack is later resent as its own message', () => {
  const outbox = new Outbox(1000);
  assert.deepEqual([turn(outbox, 2, ackOf(1), 50), turn(outbox, 2, ackOf(2), 90)], [['both'], ['both']]);
  outbox.repeatAcks(49);
  assert.deepEqual(outbox.takeSent(), []);
  outbox.repeatAcks(50);
  outbox.repeatAcks(100);
  assert.deepEqual(outbox.takeSent(), [{ to: 2, message: ackOf(2), isDeferred: false }]);
});

test('an ack that cannot be piggybacked on an append is sent alone, and cancels the resend of an older ack', () => {
  const rejected = [{ partition: 1, term: NO_TERM }];
  for (const [appendTo, more] of [
    [2, { rejected }],
    [2, { condition: NODE_STOPPING_FLAG }],
    [3, {}],
  ] as const) {
    const outbox = new Outbox(1000);
    turn(outbox, 2, ackOf(1), 50);
    assert.deepEqual(turn(outbox, appendTo, { ...ackOf(2), ...more }, 60), ['append', 'ack']);
    outbox.repeatAcks(100);
    assert.deepEqual(outbox.takeSent(), []);
  }
});

test("a leader that steps down drops its partition's unsent entries, and leaves appends already sent intact", () => {
  const stream = new OutgoingStreams().open(2, STREAM);
  const entries = [1, 2, 1, 3].map((partition, n) => ({ partition, changes: new Uint8Array(90 * n + 1).fill(n) }));
  const appends = [9, 1].map((left, at) => {
    for (const { partition, changes } of entries) stream.addEntry(partition, byteRangeOfRecordChanges(changes));
    stream.leave(left);
    return stream.append({ ...HEAD, number: at + 1 }) as Append;
  });
  assert.deepEqual(
    appends.map((append) => unpackEntries(append.entries)),
    [entries, [entries[1], entries[3]]],
  );
});
