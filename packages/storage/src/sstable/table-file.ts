/** The output file of a table writer. It buffers blocks and writes them in large pieces, synchronously, in a worker. */
import { copyBytes } from '@torc/base/bytes';
import { LARGE_BUFFER_BYTES, largeBuffers } from '@torc/base/large-buffers';
import type { CompressionCodec, Compressor } from '@torc/base/ports/compressor';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import type { BlockHandle } from './block-source.ts';
import { MIN_TABLE_FILE_WRITE_BYTES } from './limits.ts';
import { IO_BUFFER_BYTES, type IoBufferPool } from './io-buffer-pool.ts';
import {
  BLOCK_TRAILER_BYTES,
  encodeTableFooter,
  encodeTableHeader,
  checksumSeedForOffset,
  writeBlockTrailer,
  TABLE_FOOTER_BYTES,
  TABLE_HEADER_BYTES,
  type TableFileId,
} from './table-format.ts';

/** The file is synced after this many bytes, so that log syncs do not queue behind the sync of a whole table. */
const SYNC_BYTES = 4 * 1024 * 1024;

const NO_BYTES = new Uint8Array(0);

/** Scratch buffer for compression. Each result is copied out immediately. */
const ROOM = new Uint8Array(64 * 1024);

const SAMPLES = 8;
const SAMPLE_BYTES = 32 * 1024;

export class TableFile {
  readonly #file: DiskFile;
  readonly seed: number;
  readonly #bufferPool: IoBufferPool;
  /**
   * The write buffer. It normally comes from the buffer pool, but is replaced by a larger array for a block that does
   * not fit. It is empty once the file is closed.
   */
  #buffer: Uint8Array;
  #used = 0;
  #writtenBytes = 0;
  #syncedBytes = 0;

  /** Creates the file and buffers its header. */
  constructor(disk: Disk, path: string, id: TableFileId, bufferPool: IoBufferPool) {
    this.#file = disk.create(path);
    this.#bufferPool = bufferPool;
    this.#buffer = bufferPool.take();
    this.seed = encodeTableHeader(id, this.#buffer);
    this.#used = TABLE_HEADER_BYTES;
  }

  /** Offset of the next block, which counts both written and buffered bytes. */
  get endBytes(): number {
    return this.#writtenBytes + this.#used;
  }

  /** Appends a block. It is stored uncompressed unless the codec shrinks it by at least an eighth. */
  appendBlock(type: number, payload: Uint8Array, codec: CompressionCodec, compressor: Compressor): BlockHandle {
    let stored = payload;
    let used: CompressionCodec = 0;
    if (codec !== 0 && mayShrink(payload, codec, compressor)) {
      const packed = compressor.compress(codec, payload, ROOM);
      if (savesEnough(payload, packed)) {
        stored = packed;
        used = codec;
      }
    }
    const handle = { offset: this.endBytes, storedBytes: stored.length + BLOCK_TRAILER_BYTES };
    const at = this.#reserve(handle.storedBytes);
    copyBytes(stored, 0, stored.length, this.#buffer, at);
    const trailer = { codec: used, type, rawBytes: payload.length };
    writeBlockTrailer(this.#buffer, at, at + stored.length, trailer, checksumSeedForOffset(this.seed, handle.offset));
    this.#used += handle.storedBytes;
    if (this.#used >= MIN_TABLE_FILE_WRITE_BYTES) this.#write();
    return handle;
  }

  /** Writes the footer, then syncs and closes the file. */
  finish(topIndex: BlockHandle, properties: BlockHandle): void {
    const at = this.#reserve(TABLE_FOOTER_BYTES);
    const fileBytes = this.endBytes + TABLE_FOOTER_BYTES;
    encodeTableFooter({ topIndex, properties, fileBytes }, this.seed, this.#buffer, at);
    this.#used += TABLE_FOOTER_BYTES;
    this.#write();
    this.#file.syncNow();
    this.close();
  }

  close(): void {
    this.#file.close();
    this.#setBuffer(NO_BYTES);
  }

  /** Ensures buffer space for `length` more bytes, and returns their offset in the buffer. */
  #reserve(length: number): number {
    if (this.#used + length <= this.#buffer.length) return this.#used;
    this.#write();
    if (length > this.#buffer.length) this.#setBuffer(largeBuffers.take(length));
    return this.#used;
  }

  #write(): void {
    let at = 0;
    while (at < this.#used) at += this.#file.writeNow(this.#buffer, at, this.#used - at, this.#writtenBytes + at);
    this.#writtenBytes += this.#used;
    this.#used = 0;
    if (this.#writtenBytes - this.#syncedBytes >= SYNC_BYTES) {
      this.#file.syncNow();
      this.#syncedBytes = this.#writtenBytes;
    }
    // Discard a buffer that was enlarged for one large block.
    if (this.#buffer.length > IO_BUFFER_BYTES) this.#setBuffer(this.#bufferPool.take());
  }

  #setBuffer(buffer: Uint8Array): void {
    if (this.#buffer.length === IO_BUFFER_BYTES) this.#bufferPool.give(this.#buffer);
    else largeBuffers.give(this.#buffer);
    this.#buffer = buffer;
  }
}

function savesEnough(payload: Uint8Array, packed: Uint8Array): boolean {
  return packed.length <= payload.length - payload.length / 8;
}

/**
 * Whether compression is worth trying. Large values are often compressed already, and a failed attempt would allocate
 * twice their size, so evenly spread samples of them are tried first.
 */
function mayShrink(payload: Uint8Array, codec: CompressionCodec, compressor: Compressor): boolean {
  if (payload.length <= LARGE_BUFFER_BYTES) return true;
  const stride = Math.floor(payload.length / SAMPLES);
  for (let n = 0; n < SAMPLES; n += 1) {
    const sample = payload.subarray(n * stride, n * stride + SAMPLE_BYTES);
    if (savesEnough(sample, compressor.compress(codec, sample, ROOM))) return true;
  }
  return false;
}
