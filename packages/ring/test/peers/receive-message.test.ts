/** A received message must stay valid after the frame reader has reused or returned its buffer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { largeBuffers } from '@torc/base/large-buffers';
import { encodeMessageInto } from '@torc/wire/peer/codec';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import { receiveMessage } from '../../src/peers/receive-message.ts';

const MIB = 1024 * 1024;
const STAMPS = { adopt() {} } as unknown as HybridTimestampSource;

largeBuffers.enable({ setTimer() {}, collectGarbage() {}, externalBytes: () => 0 });

test('a large forwarded command keeps its frame buffer, and a small one is copied', () => {
  for (const [bodyBytes, isCopied] of [
    [2 * MIB, false],
    [100, true],
  ] as const) {
    const frame = largeBuffers.take(3 * MIB);
    const end = encodeMessageInto({ kind: 'run', stamp: 1, body: new Uint8Array(bodyBytes).fill(7) }, frame, 0);
    const message = receiveMessage(frame, 0, end, STAMPS);
    assert.ok(message?.kind === 'run');
    assert.equal(message.body.buffer !== frame.buffer, isCopied);
    largeBuffers.give(frame);
    largeBuffers.take(3 * MIB).fill(0);
    assert.ok(message.body.length === bodyBytes && message.body.every((byte) => byte === 7));
  }
});
