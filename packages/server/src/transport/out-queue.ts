/**
 * Frames that wait to go out, one behind the other in chunks of bytes, so that those of a turn leave with one call of the
 * system and a small message makes no buffer of its own.
 */
import { HEADER_BYTES, writeFrame, type FrameKind } from '@torc/wire/frame/frame';
import type { ByteLink } from './link.ts';

/** A frame that is longer begins a long chunk, or one of its own size. */
const CHUNK_BYTES = 128 * 1024;
/** For frames up to this, such as slices of tables, one chunk is kept. */
const LONG_CHUNK_BYTES = 512 * 1024;
/** What goes out with one write at most, or one frame. */
const WRITE_BYTES = 256 * 1024;
/** Chunks kept for the next turn. */
const SPARE_CHUNKS = 4;

interface Chunk {
  readonly bytes: Uint8Array;
  /** So much has gone out. */
  start: number;
  end: number;
  /** How much of it counts for its sender. */
  countedBytes: number;
}

export class OutQueue {
  #waiting: Chunk[] = [];
  #flying: Chunk[] = [];
  readonly #spare: Chunk[] = [];
  #longSpare: Chunk | undefined;
  #countedBytes = 0;
  /** The handshake was frame 0. */
  #number = 1;

  /** Of messages that were taken and have not gone out. */
  get countedBytes(): number {
    return this.#countedBytes;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#flying.length === 0;
  }

  /** A copy of the payload. `counts`: whether it takes room from its sender. */
  push(kind: FrameKind, payload: Uint8Array, start: number, end: number, counts: boolean): void {
    const frameBytes = HEADER_BYTES + end - start;
    const chunk = this.#chunkFor(frameBytes);
    chunk.end = writeFrame(chunk.bytes, chunk.end, kind, this.#number, payload, start, end);
    this.#number = (this.#number + 1) >>> 0;
    if (!counts) return;
    chunk.countedBytes += frameBytes;
    this.#countedBytes += frameBytes;
  }

  /** What goes out next. It is on its way until `sent`; nothing else is taken meanwhile. */
  take(): Uint8Array[] {
    let bytes = 0;
    let count = 0;
    while (count < this.#waiting.length) {
      const { end } = this.#waiting[count] as Chunk;
      if (count > 0 && bytes + end > WRITE_BYTES) break;
      bytes += end;
      count += 1;
    }
    this.#flying = this.#waiting.splice(0, count);
    return this.#flying.map((chunk) => chunk.bytes.subarray(chunk.start, chunk.end));
  }

  /** What was taken has gone out. */
  sent(): void {
    for (const chunk of this.#flying) this.#release(chunk);
    this.#flying = [];
  }

  /** Sends as much as the link takes at once. False: some is left, and `take` has to follow. */
  sendNow(link: ByteLink): boolean {
    for (let chunk = this.#waiting.at(0); chunk !== undefined; chunk = this.#waiting.at(0)) {
      chunk.start = link.writeNow?.(chunk.bytes, chunk.end) ?? 0;
      if (chunk.start < chunk.end) return false;
      this.#waiting.shift();
      this.#release(chunk);
    }
    return true;
  }

  #release(chunk: Chunk): void {
    this.#countedBytes -= chunk.countedBytes;
    chunk.start = 0;
    chunk.end = 0;
    chunk.countedBytes = 0;
    if (chunk.bytes.length === LONG_CHUNK_BYTES) this.#longSpare = chunk;
    else if (chunk.bytes.length === CHUNK_BYTES && this.#spare.length < SPARE_CHUNKS) this.#spare.push(chunk);
  }

  clear(): void {
    this.#waiting = [];
    this.#flying = [];
    this.#spare.length = 0;
    this.#longSpare = undefined;
    this.#countedBytes = 0;
  }

  #chunkFor(frameBytes: number): Chunk {
    const last = this.#waiting.at(-1);
    if (last !== undefined && last.end + frameBytes <= last.bytes.length) return last;
    const bytes = frameBytes <= CHUNK_BYTES ? CHUNK_BYTES : Math.max(frameBytes, LONG_CHUNK_BYTES);
    const chunk = this.#takeSpare(bytes) ?? { bytes: new Uint8Array(bytes), start: 0, end: 0, countedBytes: 0 };
    this.#waiting.push(chunk);
    return chunk;
  }

  #takeSpare(bytes: number): Chunk | undefined {
    if (bytes === CHUNK_BYTES) return this.#spare.pop();
    const spare = bytes === LONG_CHUNK_BYTES ? this.#longSpare : undefined;
    if (spare !== undefined) this.#longSpare = undefined;
    return spare;
  }
}
