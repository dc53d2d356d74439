/**
 * Tests that frames are decoded unchanged however the stream is split, and that an unexpected or corrupt frame fails
 * the stream.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeU32 } from '@torc/base/bytes';
import { pseudoRandomBytes } from '@torc/testkit/conformance/suite';
import { SimRandom } from '@torc/sim/random';
import {
  FRAME_KIND_BYE,
  HEADER_BYTES,
  FRAME_KIND_HELLO,
  FRAME_KIND_MESSAGE,
  FRAME_KIND_LIVENESS_PROBE,
  type FrameKind,
  writeFrame,
} from '@torc/wire/frame/frame';
import { FRAME_ERROR, FRAME_READY, FrameReader, NEED_MORE } from '@torc/wire/frame/frame-reader';
import { frameOf } from './frame-of.ts';

const MAX_BYTES = 1_000_000;

interface Read {
  readonly kind: number;
  readonly payload: Uint8Array;
}

/** Decodes all frames in the chunks. Message frames are allowed only after the first frame. */
function read(reader: FrameReader, chunks: readonly Uint8Array[]): Read[] {
  const found: Read[] = [];
  for (const chunk of chunks) {
    reader.feed(chunk);
    for (let progress = reader.next(); progress === FRAME_READY; progress = reader.next()) {
      found.push({ kind: reader.kind, payload: reader.bytes.slice(reader.start, reader.end) });
      reader.allowMessages(MAX_BYTES);
    }
  }
  return found;
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(parts.flatMap((part) => [...part]));
}

const SAID: readonly Read[] = [
  { kind: FRAME_KIND_HELLO, payload: pseudoRandomBytes(100, 1) },
  { kind: FRAME_KIND_MESSAGE, payload: pseudoRandomBytes(1, 2) },
  { kind: FRAME_KIND_MESSAGE, payload: new Uint8Array(0) },
  { kind: FRAME_KIND_LIVENESS_PROBE, payload: new Uint8Array(0) },
  { kind: FRAME_KIND_MESSAGE, payload: pseudoRandomBytes(5000, 3) },
  { kind: FRAME_KIND_MESSAGE, payload: pseudoRandomBytes(40_000, 4) },
  { kind: FRAME_KIND_LIVENESS_PROBE, payload: new Uint8Array(0) },
  { kind: FRAME_KIND_MESSAGE, payload: pseudoRandomBytes(12, 5) },
  { kind: FRAME_KIND_BYE, payload: Uint8Array.of(1) },
];
const STREAM = joined(SAID.map(({ kind, payload }, number) => frameOf(kind as FrameKind, number, payload)));

test('frames are decoded unchanged, whether fed in one chunk or byte by byte', () => {
  assert.deepEqual(read(new FrameReader(), [STREAM]), SAID);
  const single = Array.from(STREAM, (byte) => Uint8Array.of(byte));
  assert.deepEqual(read(new FrameReader(), single), SAID);
});

test('the same frames are decoded wherever the stream is split', () => {
  const random = new SimRandom('splits');
  for (let run = 0; run < 500; run += 1) {
    const chunks: Uint8Array[] = [];
    for (let at = 0; at < STREAM.length;) {
      const end = at + 1 + random.below(random.chance(0.5) ? 20 : 9000);
      chunks.push(STREAM.slice(at, end));
      at = end;
    }
    assert.deepEqual(read(new FrameReader(), chunks), SAID, `run ${run}`);
  }
});

test('the buffer for an incomplete frame is at most twice the bytes received, and is released afterwards', () => {
  const reader = new FrameReader();
  assert.equal(read(reader, [frameOf(FRAME_KIND_HELLO, 0, pseudoRandomBytes(50))]).length, 1);
  const frame = frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(MAX_BYTES));
  for (let at = 0; at < frame.length; at += 10_000) {
    read(reader, [frame.slice(at, at + 10_000)]);
    assert.ok(reader.heldBytes <= Math.max(1024, 2 * (at + 10_000)), `${reader.heldBytes} held at ${at}`);
  }
  reader.feed(new Uint8Array(0));
  assert.equal(reader.next(), NEED_MORE);
  assert.equal(reader.heldBytes, 0, 'room that is let go of');
});

test('a declared frame length allocates no memory until the payload arrives', () => {
  const reader = new FrameReader();
  read(reader, [frameOf(FRAME_KIND_HELLO, 0, pseudoRandomBytes(50))]);
  read(reader, [frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(MAX_BYTES)).slice(0, HEADER_BYTES + 1)]);
  assert.ok(reader.heldBytes <= 1024, `${reader.heldBytes} held`);
});

test('an unexpected, oversized, missing or duplicate frame puts the reader in a permanent error state', () => {
  const hello = frameOf(FRAME_KIND_HELLO, 0, pseudoRandomBytes(20));
  const cases: readonly (readonly [string, readonly Uint8Array[]])[] = [
    ['a message first', [frameOf(FRAME_KIND_MESSAGE, 0, pseudoRandomBytes(5))]],
    ['a probe first', [frameOf(FRAME_KIND_LIVENESS_PROBE, 0, pseudoRandomBytes(0))]],
    ['a long hello', [frameOf(FRAME_KIND_HELLO, 0, pseudoRandomBytes(2049))]],
    ['a second hello', [hello, frameOf(FRAME_KIND_HELLO, 1, pseudoRandomBytes(20))]],
    ['a probe with a payload', [hello, frameOf(FRAME_KIND_LIVENESS_PROBE, 1, pseudoRandomBytes(1))]],
    ['a message that is too long', [hello, frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(MAX_BYTES + 1))]],
    ['a long farewell', [hello, frameOf(FRAME_KIND_BYE, 1, pseudoRandomBytes(2))]],
    ['an unknown kind', [hello, frameOf(5 as FrameKind, 1, pseudoRandomBytes(1))]],
    ['kind 0', [hello, frameOf(0 as FrameKind, 1, pseudoRandomBytes(1))]],
    ['a frame that is missing', [hello, frameOf(FRAME_KIND_MESSAGE, 2, pseudoRandomBytes(3))]],
    [
      'a frame that comes twice',
      [
        hello,
        frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(3)),
        frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(3)),
      ],
    ],
    ['another protocol', [new Uint8Array(Buffer.from('GET / HTTP/1.1\r\nHost: torc\r\n\r\n'))]],
  ];
  for (const [what, frames] of cases) {
    const reader = new FrameReader();
    read(reader, frames);
    assert.equal(reader.next(), FRAME_ERROR, what);
    assert.notEqual(reader.problem, '', what);
    assert.equal(reader.heldBytes, 0, what);
    reader.feed(hello);
    assert.equal(reader.next(), FRAME_ERROR, `${what}: afterwards`);
  }
});

test('a message frame is a protocol error until the receiver has accepted the handshake', () => {
  const reader = new FrameReader();
  reader.feed(
    joined([frameOf(FRAME_KIND_HELLO, 0, pseudoRandomBytes(20)), frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(3))]),
  );
  assert.equal(reader.next(), FRAME_READY);
  assert.equal(reader.next(), FRAME_ERROR);
});

test('any flipped bit in a short frame fails the stream, and the frame is not delivered', () => {
  const frame = frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(30, 9));
  for (let bit = 0; bit < frame.length * 8; bit += 1) {
    const reader = new FrameReader();
    read(reader, [frameOf(FRAME_KIND_HELLO, 0, pseudoRandomBytes(20))]);
    const flipped = frame.slice();
    flipped[bit >>> 3] = (flipped[bit >>> 3] as number) ^ (1 << (bit & 7));
    assert.deepEqual(read(reader, [flipped]), [], `bit ${bit}`);
    assert.equal(reader.next(), FRAME_ERROR, `bit ${bit}`);
  }
});

test('a corrupt length is detected from the header alone', () => {
  const reader = new FrameReader();
  read(reader, [frameOf(FRAME_KIND_HELLO, 0, pseudoRandomBytes(20))]);
  const frame = frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(30));
  writeU32(frame, 0, 900_000);
  assert.deepEqual(read(reader, [frame.slice(0, HEADER_BYTES)]), []);
  assert.equal(reader.next(), FRAME_ERROR);
});

test('writeFrame writes at the given offset and returns the end offset', () => {
  const into = new Uint8Array(100);
  const end = writeFrame(into, 7, FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(50), 10, 20);
  assert.equal(end, 7 + HEADER_BYTES + 10);
  assert.deepEqual(into.slice(7, end), frameOf(FRAME_KIND_MESSAGE, 1, pseudoRandomBytes(50).slice(10, 20)));
});

test('large frames that arrive in chunks are decoded, unless a bit of any chunk or of the checksum is flipped', () => {
  const payload = pseudoRandomBytes(600_001, 6);
  const hello = frameOf(FRAME_KIND_HELLO, 0, Uint8Array.of(1));
  for (const flippedAt of [undefined, HEADER_BYTES - 1, HEADER_BYTES, 300_000, HEADER_BYTES + payload.length - 1]) {
    const frames = [1, 2].map((number) => frameOf(FRAME_KIND_MESSAGE, number, payload));
    const second = frames[1] as Uint8Array;
    if (flippedAt !== undefined) second[flippedAt] = (second[flippedAt] as number) ^ 1;
    const chunks = frames.flatMap((frame) => [frame.slice(0, 101), frame.slice(101, 400_007), frame.slice(400_007)]);
    const found = read(new FrameReader(), [hello, ...chunks]).slice(1);
    assert.equal(found.length, flippedAt === undefined ? 2 : 1);
    for (const frame of found) assert.deepEqual(frame.payload, payload);
  }
});
