/**
 * The framing of all traffic between nodes: a 12-byte header, then a payload. It is specified in
 * `docs/internals/protocols/peer-wire.md`.
 *
 * 1. The header has its own checksum, so that a corrupt length is detected before the receiver waits for the payload.
 * 2. Both checksums are seeded with the frame's sequence number, so a lost, duplicated or reordered frame is detected.
 *    TCP's 16-bit checksum is not enough: it misses one corrupt segment in 65,536, and the receiver would store the
 *    corrupt record under a new, valid checksum.
 */
import { assert } from '@torc/base/assert';
import { copyBytes, readU32, writeU32 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { xxh32, Xxh32Stream } from '@torc/base/xxh32';
import { FRAME_LIMITS } from './limits.ts';

export const HEADER_BYTES = 12;

export const FRAME_KIND_HELLO = 1;
export const FRAME_KIND_MESSAGE = 2;
export const FRAME_KIND_LIVENESS_PROBE = 3;
export const FRAME_KIND_BYE = 4;

export type FrameKind =
  typeof FRAME_KIND_HELLO | typeof FRAME_KIND_MESSAGE | typeof FRAME_KIND_LIVENESS_PROBE | typeof FRAME_KIND_BYE;

/** Offsets of the header's fields. */
const KIND_AT = 4;
const CHECK_AT = 5;
const SUM_AT = 8;

const CHECK_BITS = 0xffffff;

/**
 * Longer payloads use XXH32, which is faster. Short ones, including handshakes, use CRC-32C, as every release expects.
 */
const MAX_CRC_BYTES = FRAME_LIMITS.helloBytes;

/** Scratch buffer for a frame's sequence number, from which the seed of the frame's checksums is computed. */
const NUMBER = new Uint8Array(4);

/**
 * Writes a frame at `at` and returns its end offset. `number` is the frame's sequence number: how many frames this side
 * has already sent on the connection.
 */
export function writeFrame(
  into: Uint8Array,
  at: number,
  kind: FrameKind,
  number: number,
  payload: Uint8Array,
  start: number,
  end: number,
): number {
  const seed = beginHeader(into, at, kind, number, end - start);
  writeU32(into, at + SUM_AT, payloadSum(payload, start, end, seed));
  copyBytes(payload, start, end, into, at + HEADER_BYTES);
  return at + HEADER_BYTES + end - start;
}

/** The header of a frame whose payload is checksummed in parts. The payload must be longer than a handshake. */
export class LongFrameHeader {
  readonly bytes: Uint8Array = new Uint8Array(HEADER_BYTES);
  readonly #checksum: Xxh32Stream;

  constructor(kind: FrameKind, number: number, length: number) {
    assert(length > MAX_CRC_BYTES, 'a short payload uses CRC-32C');
    this.#checksum = new Xxh32Stream(beginHeader(this.bytes, 0, kind, number, length));
  }

  /** The number of payload bytes checksummed so far. The header is complete once this is the payload's length. */
  get checksummedBytes(): number {
    return this.#checksum.length;
  }

  add(part: Uint8Array): void {
    this.#checksum.update(part);
    writeU32(this.bytes, SUM_AT, this.#checksum.digest());
  }

  /** Whether the computed payload checksum equals the one in the header of a received frame. */
  matches(frame: Uint8Array): boolean {
    return readU32(frame, SUM_AT) === readU32(this.bytes, SUM_AT);
  }
}

/** Writes all of a header but the payload's checksum, and returns the seed of that checksum. */
function beginHeader(into: Uint8Array, at: number, kind: FrameKind, number: number, length: number): number {
  writeU32(into, at, length);
  into[at + KIND_AT] = kind;
  const seed = headerSum(into, at, number);
  into[at + CHECK_AT] = seed;
  into[at + CHECK_AT + 1] = seed >>> 8;
  into[at + CHECK_AT + 2] = seed >>> 16;
  return seed;
}

/** The header of a received frame. A reader reuses one instance for all frames. */
export class ReceivedHeader {
  /** Not validated. */
  kind = 0;
  payloadBytes = 0;
  #seed = 0;

  /** Reads the header at `at`. Returns false if its checksum is invalid for the sequence number `number`. */
  read(bytes: Uint8Array, at: number, number: number): boolean {
    this.kind = bytes[at + KIND_AT] as number;
    this.payloadBytes = readU32(bytes, at);
    this.#seed = headerSum(bytes, at, number);
    return readU32(bytes, at + CHECK_AT - 1) >>> 8 === (this.#seed & CHECK_BITS);
  }

  /** Whether the payload of this frame, which is now complete at `at`, has a valid checksum. */
  matchesPayload(bytes: Uint8Array, at: number): boolean {
    const start = at + HEADER_BYTES;
    return readU32(bytes, at + SUM_AT) === payloadSum(bytes, start, start + this.payloadBytes, this.#seed);
  }
}

function payloadSum(bytes: Uint8Array, start: number, end: number, seed: number): number {
  return end - start > MAX_CRC_BYTES ? xxh32(bytes, start, end, seed) : crc32c(bytes, start, end, seed);
}

function headerSum(bytes: Uint8Array, at: number, number: number): number {
  writeU32(NUMBER, 0, number);
  return crc32c(bytes, at, at + CHECK_AT, crc32c(NUMBER, 0, 4));
}
