/** Tests that replies are sent in command order, and the limits on the commands in progress. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ByteRange } from '@torc/base/byte-range';
import { withReplyMemoryAccounting, type ReplyRenderer } from '@torc/commands/render';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { ReplyQueue, ReplySlot } from '../../../src/resp/ring/reply-queue.ts';

function textOf({ bytes, end }: ReplyBuffer): string {
  return Buffer.from(bytes.subarray(0, end)).toString('latin1');
}

function begin(replies: ReplyQueue): ReplySlot {
  const slot = new ReplySlot();
  replies.begin(slot);
  return slot;
}

test('replies are sent in command order, whatever the order in which they arrive', async () => {
  const order = fc.shuffledSubarray([0, 1, 2, 3, 4, 5, 6, 7], { minLength: 8 });
  await fc.assert(
    fc.property(order, fc.array(fc.boolean(), { minLength: 8, maxLength: 8 }), (settled, isReady) => {
      const replies = new ReplyQueue(() => {});
      const buffer = new ReplyBuffer();
      const slots = new Map<number, ReplySlot>();
      for (let at = 0; at < 8; at += 1) {
        if (isReady[at] === true && replies.any) replies.add(ByteRange.of(Buffer.from(`:${at}\r\n`)));
        else slots.set(at, begin(replies));
      }
      let expected = '';
      for (const at of settled) {
        const slot = slots.get(at);
        if (slot === undefined) continue;
        replies.settle(slot, (reply) => reply.integer(at));
        replies.drain(buffer);
        assert.ok(textOf(buffer).startsWith(expected));
        expected = textOf(buffer);
      }
      assert.equal(expected, Array.from({ length: 8 }, (_, at) => `:${at}\r\n`).join(''));
      assert.ok(!replies.any);
    }),
  );
});

test('up to 64 small-reply commands may be in flight, or 256 if they are chained to run in order', () => {
  const limitOf = (traits: Partial<ReplySlot>): number => {
    const replies = new ReplyQueue(() => {});
    let count = 0;
    for (; !replies.isFull; count += 1) replies.begin(Object.assign(new ReplySlot(), traits));
    return count;
  };
  assert.equal(limitOf({ follows: true }), 1);
  assert.equal(limitOf({ isSmall: true }), 64);
  assert.equal(limitOf({ isSmall: true, follows: true }), 256);
});

test('finished replies that wait behind a pending one count towards the length limit of the reply queue', () => {
  const replies = new ReplyQueue(() => {});
  const first = begin(replies);
  let count = 1;
  while (!replies.isFull) {
    replies.add(ByteRange.of(Buffer.from('+OK\r\n')));
    count += 1;
    assert.ok(count < 1000);
  }
  replies.settle(first, (reply) => reply.ok());
  const buffer = new ReplyBuffer();
  replies.drain(buffer);
  assert.equal(textOf(buffer), '+OK\r\n'.repeat(count));
  assert.ok(!replies.isFull);
});

test('a connection may have more commands in flight after small replies, and fewer after large or failed ones', () => {
  const replies = new ReplyQueue(() => {});
  const buffer = new ReplyBuffer();
  /** Starts as many commands as are allowed in flight, answers each with `render`, and returns their number. */
  const round = (render: ReplyRenderer): number => {
    const slots: ReplySlot[] = [];
    while (!replies.isFull) slots.push(begin(replies));
    for (const slot of slots) replies.settle(slot, render);
    replies.drain(buffer);
    return slots.length;
  };
  const small: ReplyRenderer = (reply) => reply.ok();
  const large = withReplyMemoryAccounting(1024 * 1024, (reply) => reply.ok());
  const failed: ReplyRenderer = (reply) => reply.error('TIMEOUT');
  failed.hasFailed = true;
  assert.equal(round(small), 1, 'nothing is known yet');
  assert.equal(round(small), 4);
  assert.equal(round(large), 64, 'the most');
  assert.equal(round(large), 1);
  assert.equal(round(small), 1);
  assert.equal(round(failed), 4);
  assert.equal(round(small), 1);
  assert.equal(replies.heldBytes, 0);
});

test('moving replies to the output buffer stops at the byte limit, and the rest stay queued', () => {
  const replies = new ReplyQueue(() => {});
  const buffer = new ReplyBuffer();
  const slots = [begin(replies), begin(replies)];
  const value = new Uint8Array(100_000);
  for (const slot of slots)
    replies.settle(
      slot,
      withReplyMemoryAccounting(value.length, (reply) => reply.bulk(value, 0, value.length)),
    );
  assert.equal(replies.heldBytes, 200_000);
  assert.equal(replies.drain(buffer, 50_000), true);
  assert.equal(replies.heldBytes, 100_000);
  assert.equal(replies.drain(buffer, 50_000), true, 'nothing more fits');
  buffer.discard(buffer.end, false);
  assert.equal(replies.drain(buffer, 50_000), false);
  assert.deepEqual([replies.heldBytes, replies.any], [0, false]);
});
