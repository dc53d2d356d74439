/**
 * Fuzzes the frame reader with 100,000 streams of a handshake and messages that are altered, truncated, extended or
 * spliced. The reader must return a prefix of the original frames, and never throw. Some mutations get valid checksums,
 * so that the code after the checksum test is reached too.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { equalBytes, readU32, writeU32 } from '@torc/base/bytes';
import { pseudoRandomBytes } from '@torc/testkit/conformance/suite';
import { CodecError } from '@torc/base/errors';
import { SimRandom } from '@torc/sim/random';
import {
  FRAME_KIND_BYE,
  HEADER_BYTES,
  FRAME_KIND_HELLO,
  FRAME_KIND_MESSAGE,
  FRAME_KIND_LIVENESS_PROBE,
  type FrameKind,
} from '@torc/wire/frame/frame';
import { FRAME_READY, FrameReader } from '@torc/wire/frame/frame-reader';
import { decodeHello, encodeHello } from '@torc/wire/frame/hello';
import { frameOf } from './frame-of.ts';

const RUNS = 100_000;
const MAX_BYTES = 4096;
const CLAIMS = [0, 1, 2, 37, 2048, 2049, 4096, 4097, 65_536, 0x7fff_ffff, 0x8000_0000, 0xffff_ffff];

const GREETING = encodeHello({
  kind: 'urgent',
  identity: { clusterId: 'cluster', node: 'n1', boot: 7, formatNumber: 1, features: ['lz4', 'zstd'] },
});
const SAID: readonly (readonly [FrameKind, Uint8Array])[] = [
  [FRAME_KIND_HELLO, GREETING],
  [FRAME_KIND_MESSAGE, pseudoRandomBytes(40, 1)],
  [FRAME_KIND_LIVENESS_PROBE, new Uint8Array(0)],
  [FRAME_KIND_MESSAGE, pseudoRandomBytes(300, 2)],
  [FRAME_KIND_BYE, Uint8Array.of(1)],
];
const FRAMES = SAID.map(([kind, payload], number) => frameOf(kind, number, payload));

type Mutation = (frames: Uint8Array[], random: SimRandom) => void;

const MUTATIONS: readonly Mutation[] = [
  function flipBits(frames, random) {
    const frame = any(frames, random);
    for (let n = 1 + random.below(3); n > 0; n -= 1) {
      const at = random.below(frame.length);
      frame[at] = (frame[at] as number) ^ (1 << random.below(8));
    }
  },
  function claimLength(frames, random) {
    writeU32(any(frames, random), 0, CLAIMS[random.below(CLAIMS.length)] as number);
  },
  function signedAnew(frames, random) {
    const place = random.below(frames.length);
    const frame = frames[place] as Uint8Array;
    const payload = frame.slice(HEADER_BYTES);
    for (let n = random.below(3); n > 0 && payload.length > 0; n -= 1) {
      payload[random.below(payload.length)] = random.below(256);
    }
    frames[place] = frameOf(random.below(6) as FrameKind, place, payload.slice(0, random.below(payload.length + 1)));
  },
  function cut(frames, random) {
    const place = random.below(frames.length);
    frames[place] = (frames[place] as Uint8Array).slice(0, random.below((frames[place] as Uint8Array).length));
  },
  function lengthen(frames, random) {
    frames.splice(random.below(frames.length), 0, pseudoRandomBytes(1 + random.below(40), 1 + random.below(1000)));
  },
  function exchange(frames, random) {
    const [one, other] = [random.below(frames.length), random.below(frames.length)];
    const frame = frames[one] as Uint8Array;
    frames[one] = frames[other] as Uint8Array;
    frames[other] = frame;
  },
];

function any(frames: Uint8Array[], random: SimRandom): Uint8Array {
  return frames[random.below(frames.length)] as Uint8Array;
}

function chunked(frames: readonly Uint8Array[], random: SimRandom): Uint8Array[] {
  const stream = new Uint8Array(frames.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const frame of frames) {
    stream.set(frame, at);
    at += frame.length;
  }
  const middle = random.below(stream.length + 1);
  return random.chance(0.5) ? [stream] : [stream.subarray(0, middle), stream.subarray(middle)];
}

test(`in ${RUNS} randomly corrupted streams, the reader never delivers an altered or out-of-order frame`, () => {
  const random = new SimRandom('frames');
  const counts = { whole: 0, broken: 0, unfinished: 0, badHello: 0 };
  for (let run = 0; run < RUNS; run += 1) {
    const frames = FRAMES.map((frame) => frame.slice());
    const mutation = MUTATIONS[random.below(MUTATIONS.length)] as Mutation;
    mutation(frames, random);
    const reader = new FrameReader();
    let delivered = 0;
    for (const chunk of chunked(frames, random)) {
      reader.feed(chunk);
      while (reader.next() === FRAME_READY) {
        const { kind, bytes, start, end } = reader;
        const isSigned = mutation.name === 'signedAnew';
        const [wantedKind, wanted] = SAID[delivered] as (typeof SAID)[number];
        const isWanted = kind === wantedKind && equalBytes(bytes, start, end, wanted, 0, wanted.length);
        assert.ok(isWanted || isSigned, `run ${run}, ${mutation.name}: frame ${delivered}`);
        if (kind === FRAME_KIND_HELLO && !isHello(bytes, start, end)) counts.badHello += 1;
        assert.ok(end - start <= (kind === FRAME_KIND_HELLO ? 2048 : MAX_BYTES), `run ${run}: ${end - start} bytes`);
        delivered += 1;
        reader.allowMessages(MAX_BYTES);
      }
    }
    assert.ok(reader.heldBytes <= 2048, `run ${run}: ${reader.heldBytes} held`);
    if (reader.problem !== '') counts.broken += 1;
    else if (delivered === SAID.length) counts.whole += 1;
    else counts.unfinished += 1;
  }
  for (const [what, count] of Object.entries(counts)) assert.ok(count > RUNS / 400, `${what}: only ${count}`);
});

/** Whether the bytes are a valid handshake. The decoder may throw only a `CodecError`. */
function isHello(bytes: Uint8Array, start: number, end: number): boolean {
  try {
    decodeHello(bytes, start, end);
    return true;
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return false;
  }
}

test('the header of each unmutated frame declares its payload length', () => {
  for (const frame of FRAMES) assert.equal(readU32(frame, 0), frame.length - HEADER_BYTES);
});
