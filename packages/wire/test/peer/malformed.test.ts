/** Tests each format rule, other than length limits, that the decoder enforces. Also tests the encoder's assertions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvariantError } from '@torc/base/assert';
import { CodecError } from '@torc/base/errors';
import { decodeMessage, encodeMessageInto, encodedMessageBytes } from '@torc/wire/peer/codec';
import type { PeerMessage, PeerRefusalCode } from '@torc/wire/peer/messages';
import { encodeMessage } from './encode.ts';
import { EXAMPLES } from './examples.ts';

/** Encodes the example message of this kind, and changes one byte. */
function changed(kind: PeerMessage['kind'], at: number, byte: number): Uint8Array {
  const bytes = encodeMessage(EXAMPLES[kind]);
  assert.notEqual(bytes[at], byte);
  bytes[at] = byte;
  return bytes;
}

function refusal(bytes: Uint8Array): string {
  try {
    decodeMessage(bytes, 0, bytes.length);
  } catch (error) {
    if (error instanceof CodecError) return error.message;
    throw error;
  }
  return assert.fail('it was read');
}

test('an unknown version, kind, flag or code, or an out-of-range field, is rejected with its reason', () => {
  assert.match(refusal(changed('beat', 0, 2)), /version 2: expected version 1/);
  assert.match(refusal(changed('beat', 1, 0)), /near byte 2: unknown kind 0/);
  assert.match(refusal(changed('beat', 1, 99)), /unknown kind 99/);
  for (const retired of [1, 2, 3, 4, 6, 7, 11, 12, 13])
    assert.match(refusal(changed('beat', 1, retired)), /unknown kind/);
  assert.match(refusal(changed('fetched', 14, 3)), /unknown flags 3/);
  assert.match(refusal(changed('list-keys', 20, 2)), /unknown flags 2/);
  assert.match(refusal(changed('list-keys', 32, 0xff)), /out of order/);
  assert.match(refusal(changed('beat', 8, 0x20)), /near byte 10: integer exceeds 2\^53 - 1/);
  assert.match(refusal(changed('refused', 14, 0)), /unknown refusal code 0/);
  assert.match(refusal(changed('refused', 14, 17)), /unknown refusal code 17/);
  assert.match(refusal(changed('refused', 15, 2)), /unknown flags 2/);
});

test('every example message is rejected when truncated or followed by an extra byte', () => {
  for (const message of Object.values(EXAMPLES)) {
    const bytes = encodeMessage(message);
    for (let end = 0; end < bytes.length; end += 1) refusal(bytes.subarray(0, end));
    assert.match(refusal(Uint8Array.of(...bytes, 0)), /1 unexpected trailing bytes|need [48] bytes, have 1/);
  }
});

test('the decoder does not read past the end offset, even if the array is longer', () => {
  const bytes = Uint8Array.of(...encodeMessage(EXAMPLES.beat), 0, 0, 0, 0);
  for (let end = 0; end < bytes.length - 4; end += 1) {
    assert.throws(() => decodeMessage(bytes, 0, end), /^CodecError: .*need \d+ bytes, have \d$/);
  }
  assert.deepEqual(decodeMessage(bytes, 0, bytes.length - 4), EXAMPLES.beat);
  assert.throws(() => decodeMessage(bytes, 0, bytes.length + 1), InvariantError);
  assert.throws(() => decodeMessage(bytes, 2, 1), InvariantError);
});

test('encoding a message with an invalid field value throws an InvariantError', () => {
  const { beat, 'list-keys': list } = EXAMPLES;
  const wrong: readonly PeerMessage[] = [
    { ...list, ranges: [] },
    { ...list, ranges: [...list.ranges, ...list.ranges] },
    { kind: 'refused', stamp: 1, id: 2, code: 'bad-name' as PeerRefusalCode, text: '' },
    { ...beat, stamp: -1 },
    { ...beat, stamp: 1.5 },
    { ...beat, stamp: Number.MAX_SAFE_INTEGER + 1 },
    { kind: 'beat', stamp: 1, epoch: 1, boot: 1, lagMs: 0x100000000, nowMs: 1 },
    { kind: 'beat', stamp: 1, epoch: 1, boot: 1, lagMs: 0.5, nowMs: 1 },
  ];
  for (const message of wrong) assert.throws(() => encodeMessage(message), InvariantError, JSON.stringify(message));
});

test('encoding a message outside the bounds of its buffer throws an InvariantError', () => {
  const length = encodedMessageBytes(EXAMPLES.beat);
  assert.throws(() => encodeMessageInto(EXAMPLES.beat, new Uint8Array(length), 1), InvariantError);
  assert.throws(() => encodeMessageInto(EXAMPLES.beat, new Uint8Array(length), -1), InvariantError);
});
