/**
 * Reads, verifies and decompresses table blocks. Any problem with a block, including a short read, is a `DamageError`
 * with the block's offset. Disk errors are passed through.
 *
 * Unless a reusable buffer is given, the result is a new array. For an uncompressed block it is a view of the bytes
 * read.
 */
import { CompressorError, DamageError } from '@torc/base/errors';
import { crc32c } from '@torc/base/crc32c';
import { largeBuffers } from '@torc/base/large-buffers';
import type { CompressionCodec, Compressor } from '@torc/base/ports/compressor';
import type { DiskFile } from '@torc/base/ports/disk';
import type { BlockHandle, TableIdentity } from './block-source.ts';
import { MAX_RAW_BLOCK_BYTES } from './limits.ts';
import { BLOCK_TRAILER_BYTES, type BlockTrailer, decodeTrailer, checksumSeedForOffset } from './table-format.ts';

/** Blocks up to this size are read into reusable buffers. */
const ROOM_BYTES = 64 * 1024;

/** Further large blocks of one event-loop turn are left to the garbage collector, which can free them earlier. */
const MAX_KEPT_BLOCKS = 2;

/** On the thread pool, a large block is read in parts of this size, so that no turn has to checksum all of it. */
const PART_BYTES: number = 1024 * 1024;

/** A block handle with the expected block type, which is verified on reading. */
export interface TypedBlockHandle extends BlockHandle {
  readonly type?: number;
}

export function readBlockSync(
  file: DiskFile,
  owner: TableIdentity,
  handle: TypedBlockHandle,
  compressor: Compressor,
): Uint8Array {
  const bytes = largeBuffers.allocateUnpooled(checkedSize(owner, handle));
  const read = file.readNow(bytes, 0, bytes.length, handle.offset);
  return checkBlock(bytes, 0, read, owner, handle, compressor);
}

/**
 * Reusable buffers for a block's stored bytes and its decompressed bytes. A block read into them is valid until the
 * next read.
 */
export class BlockReadBuffers {
  readonly stored: Uint8Array = new Uint8Array(ROOM_BYTES);
  readonly raw: Uint8Array = new Uint8Array(ROOM_BYTES);
  #large: Uint8Array | undefined;
  readonly #kept: Uint8Array[] = [];

  /** Returns a buffer for a block that does not fit into `stored`. It replaces the previous such buffer. */
  takeLarge(length: number): Uint8Array {
    if (this.#large !== undefined) largeBuffers.give(this.#large);
    this.#large = largeBuffers.take(length);
    return this.#large;
  }

  /** Makes the last large block stay valid until `releaseLarge`. */
  keepLarge(): void {
    if (this.#large !== undefined && this.#kept.length < MAX_KEPT_BLOCKS) this.#kept.push(this.#large);
    this.#large = undefined;
  }

  releaseLarge(): void {
    if (this.#large !== undefined) largeBuffers.give(this.#large);
    this.#large = undefined;
    for (let kept = this.#kept.pop(); kept !== undefined; kept = this.#kept.pop()) largeBuffers.give(kept);
  }
}

/** Like `readBlockSync`, but reads into `room`. Copy any data that must outlive the next read. */
export function readBlockInto(
  room: BlockReadBuffers,
  file: DiskFile,
  owner: TableIdentity,
  handle: TypedBlockHandle,
  compressor: Compressor,
): Uint8Array {
  const fits = handle.storedBytes <= ROOM_BYTES;
  const stored = fits ? room.stored : room.takeLarge(checkedSize(owner, handle));
  const read = file.readNow(stored, 0, handle.storedBytes, handle.offset);
  return checkBlock(stored, 0, read, owner, handle, compressor, fits ? room.raw : undefined);
}

export async function readBlockAsync(
  file: DiskFile,
  owner: TableIdentity,
  handle: TypedBlockHandle,
  compressor: Compressor,
): Promise<Uint8Array> {
  const bytes = largeBuffers.allocateUnpooled(checkedSize(owner, handle));
  let crc = checksumSeedForOffset(owner.seed, handle.offset);
  for (let at = 0; ; at += PART_BYTES) {
    const isLast = bytes.length - at <= PART_BYTES + BLOCK_TRAILER_BYTES;
    const length = isLast ? bytes.length - at : PART_BYTES;
    const read = await file.readLater(bytes, at, length, handle.offset + at);
    if (read < length || length < BLOCK_TRAILER_BYTES) throw damage(owner, handle, 'the file ends inside a block');
    if (isLast) return unpack(bytes, decodeTrailer(bytes, at, bytes.length, crc), owner, handle, compressor);
    crc = crc32c(bytes, at, at + length, crc);
  }
}

/** Verifies and decompresses a block that was already read into `[start, end)`. The result may be a view of `bytes`. */
export function checkBlock(
  bytes: Uint8Array,
  start: number,
  end: number,
  owner: TableIdentity,
  handle: TypedBlockHandle,
  compressor: Compressor,
  room?: Uint8Array,
): Uint8Array {
  if (end - start !== handle.storedBytes || end - start < BLOCK_TRAILER_BYTES) {
    throw damage(owner, handle, 'the file ends inside a block');
  }
  const trailer = decodeTrailer(bytes, start, end, checksumSeedForOffset(owner.seed, handle.offset));
  return unpack(bytes, trailer, owner, handle, compressor, start, room);
}

/** Returns the contents of the block at `start`. `trailer` is its decoded trailer, or the description of its damage. */
function unpack(
  bytes: Uint8Array,
  trailer: BlockTrailer | string,
  owner: TableIdentity,
  handle: TypedBlockHandle,
  compressor: Compressor,
  start = 0,
  room?: Uint8Array,
): Uint8Array {
  if (typeof trailer === 'string') throw damage(owner, handle, trailer);
  const { codec, type, rawBytes } = trailer;
  if (handle.type !== undefined && handle.type !== type) {
    throw damage(owner, handle, `expected a block of type ${handle.type}, found type ${type}`);
  }
  if (rawBytes > MAX_RAW_BLOCK_BYTES) throw damage(owner, handle, `invalid uncompressed block size ${rawBytes}`);
  const payload = bytes.subarray(start, start + handle.storedBytes - BLOCK_TRAILER_BYTES);
  if (codec !== 0) return decompress(owner, handle, compressor, trailer, payload, room);
  if (rawBytes !== payload.length)
    throw damage(owner, handle, 'block size does not match its trailer, which records the expected size');
  return payload;
}

function decompress(
  owner: TableIdentity,
  handle: BlockHandle,
  compressor: Compressor,
  trailer: { readonly codec: number; readonly rawBytes: number },
  payload: Uint8Array,
  room?: Uint8Array,
): Uint8Array {
  try {
    return compressor.decompress(trailer.codec as CompressionCodec, payload, trailer.rawBytes, room);
  } catch (error) {
    if (!(error instanceof CompressorError)) throw error;
    throw damage(owner, handle, `cannot decompress a block: ${error.message}`);
  }
}

/** Returns the size of a block on disk. Throws if its size or offset is out of range. */
function checkedSize(owner: TableIdentity, handle: BlockHandle): number {
  const { offset, storedBytes } = handle;
  if (storedBytes > MAX_RAW_BLOCK_BYTES + BLOCK_TRAILER_BYTES || !Number.isSafeInteger(offset + storedBytes)) {
    throw damage(owner, handle, `invalid block size ${storedBytes}`);
  }
  return storedBytes;
}

function damage(owner: TableIdentity, handle: BlockHandle, detail: string): DamageError {
  return new DamageError(owner.path, handle.offset, detail);
}
