/** A large payload is queued without a copy, and its buffer returns to the pool once it has been written. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { largeBuffers } from '@torc/base/large-buffers';
import { FRAME_KIND_MESSAGE, HEADER_BYTES } from '@torc/wire/frame/frame';
import { SendQueue } from '../../src/transport/send-queue.ts';

const PAYLOAD_BYTES = 2 * 1024 * 1024;
const SMALL = Uint8Array.of(1, 2, 3);

largeBuffers.enable({ setTimer() {}, collectGarbage() {}, externalBytes: () => 0 });

function drain(queue: SendQueue): Buffer {
  const written: Buffer[] = [];
  while (queue.hasWritable) {
    written.push(Buffer.concat(queue.take()));
    queue.sent();
  }
  return Buffer.concat(written);
}

test('a payload in parts is framed exactly like a whole one, between small messages', () => {
  const [retaining, copying] = [new SendQueue(), new SendQueue()];
  const payload = largeBuffers.take(PAYLOAD_BYTES).fill(9).fill(4, 1000);
  for (const queue of [retaining, copying]) queue.push(FRAME_KIND_MESSAGE, SMALL, 0, 3, true);
  const parts = [SMALL, payload.subarray(11, PAYLOAD_BYTES - 5), new Uint8Array(0), SMALL];
  retaining.pushParts(FRAME_KIND_MESSAGE, parts);
  copying.push(FRAME_KIND_MESSAGE, Buffer.concat(parts), 0, PAYLOAD_BYTES - 10, true);
  retaining.pushParts(FRAME_KIND_MESSAGE, [SMALL.subarray(1, 2), SMALL.subarray(2)]);
  copying.push(FRAME_KIND_MESSAGE, SMALL, 1, 3, true);
  largeBuffers.give(payload);
  assert.deepEqual([payload.length, retaining.countedBytes], [PAYLOAD_BYTES, 3 * HEADER_BYTES + PAYLOAD_BYTES - 5]);

  const stream = drain(retaining);
  // The pool detaches the arrays that it takes back.
  assert.deepEqual([payload.length, retaining.countedBytes], [0, 0]);
  assert.ok(stream.equals(drain(copying)));
});

test('a small part of a large buffer is copied, so that it does not keep the buffer', () => {
  const payload = largeBuffers.take(8 * PAYLOAD_BYTES);
  new SendQueue().pushParts(FRAME_KIND_MESSAGE, [payload.subarray(0, PAYLOAD_BYTES)]);
  assert.equal(largeBuffers.isShared(payload), false);
});

test('a very large frame holds back only later frames until its checksum is complete', () => {
  const [sealing, copying] = [new SendQueue(), new SendQueue()];
  const payload = largeBuffers.take(3 * PAYLOAD_BYTES).fill(9);
  const head = SMALL.slice();
  for (let round = 0; round < 2; round += 1) {
    for (const queue of [sealing, copying]) queue.push(FRAME_KIND_MESSAGE, SMALL, 0, 3, true);
    sealing.pushParts(FRAME_KIND_MESSAGE, [head, payload, new Uint8Array(0)]);
    copying.push(FRAME_KIND_MESSAGE, Buffer.concat([head, payload]), 0, payload.length + 3, true);
    // The caller may reuse its small parts at once.
    head.reverse();
  }
  const written = [drain(sealing)];
  assert.equal(written[0]?.length, HEADER_BYTES + 3);
  while (sealing.hasUnsealed) {
    sealing.sealStep();
    written.push(drain(sealing));
  }
  assert.ok(written.length > 50);
  assert.ok(Buffer.concat(written).equals(drain(copying)));
  assert.deepEqual([sealing.isEmpty, sealing.countedBytes], [true, 0]);
});
