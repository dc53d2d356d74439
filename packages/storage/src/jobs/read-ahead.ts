/**
 * A block source for jobs that scan whole tables. It reads sequentially in large pieces, without a cache. A worker may
 * block on the disk, so `peek` always returns the block.
 */
import { DamageError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { checkBlock, readBlockSync, type TypedBlockHandle } from '../sstable/block-io.ts';
import type { BlockHandle, TableIdentity, BlockSource } from '../sstable/block-source.ts';
import { IO_BUFFER_BYTES, type IoBufferPool } from '../sstable/io-buffer-pool.ts';
import { BLOCK_TYPE_DATA } from '../sstable/table-format.ts';
import type { Table } from '../sstable/table.ts';

/** Data blocks up to this size are decompressed into a reused buffer. */
const ROOM_BYTES = 64 * 1024;

const NO_BYTES = new Uint8Array(0);

export class ReadAhead implements BlockSource {
  readonly #table: Table;
  readonly #compressor: Compressor;
  readonly #skipsChecks: boolean;
  readonly #scratch = new Uint8Array(ROOM_BYTES);
  readonly #bufferPool: IoBufferPool;
  #memory: Uint8Array | undefined;
  #window: Uint8Array = NO_BYTES;
  #windowAt = 0;

  constructor(table: Table, compressor: Compressor, probe: TestInstrumentationProbe, bufferPool: IoBufferPool) {
    this.#table = table;
    this.#bufferPool = bufferPool;
    this.#compressor = compressor;
    this.#skipsChecks = probe.planted('block-checksum-skipped');
  }

  peek(owner: TableIdentity, handle: BlockHandle): Uint8Array {
    return this.#skipsChecks ? this.#unchecked(owner, handle) : this.#read(owner, handle);
  }

  /** Returns the read buffer to the pool. Blocks returned earlier must not be used afterwards. */
  release(): void {
    if (this.#memory !== undefined) this.#bufferPool.give(this.#memory);
    this.#memory = undefined;
    this.#window = NO_BYTES;
  }

  #read(owner: TableIdentity, handle: TypedBlockHandle): Uint8Array {
    // Bypass the read-ahead buffer for index blocks and oversized blocks. An index is stored after its data blocks, so
    // moving the buffer to the index and back would read the table twice.
    if (handle.type !== BLOCK_TYPE_DATA || handle.storedBytes > IO_BUFFER_BYTES) {
      return readBlockSync(this.#table.file, owner, handle, this.#compressor);
    }
    if (handle.offset < this.#windowAt || handle.offset + handle.storedBytes > this.#windowAt + this.#window.length) {
      this.#refill(handle.offset);
    }
    const start = handle.offset - this.#windowAt;
    const end = Math.min(start + handle.storedBytes, this.#window.length);
    return checkBlock(this.#window, start, end, owner, handle, this.#compressor, this.#scratch);
  }

  #refill(offset: number): void {
    this.#memory ??= this.#bufferPool.take();
    this.#window = this.#memory.subarray(0, this.#table.file.readNow(this.#memory, 0, IO_BUFFER_BYTES, offset));
    this.#windowAt = offset;
  }

  /** Planted bug: returns a block even if its checksum is wrong. */
  #unchecked(owner: TableIdentity, handle: BlockHandle): Uint8Array {
    try {
      return this.#read(owner, handle);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#refill(handle.offset);
      return this.#window.slice(0, Math.max(handle.storedBytes - 12, 0));
    }
  }
}
