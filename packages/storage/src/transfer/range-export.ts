/**
 * Exports a key range of a snapshot, for transfer to another node. The output is a series of message-sized chunks,
 * called slices. SSTable blocks are copied from their files without being decompressed, merged or cached, so the sender
 * does almost no work per record.
 *
 * The data comes from several sources: the sorted runs and the memtables. The receiver has to merge them. Each source
 * is split into extents, which are sequences of consecutive blocks. The sender always sends the extent with the lowest
 * key next, so the receiver needs to buffer little more than one extent per source.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { DamageError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import { compareKeys, type KeyRange } from '../key.ts';
import type { Snapshot } from '../read/snapshot.ts';
import type { Table } from '../sstable/table.ts';
import { blockExtentsOfMemtables, blockExtentsOfSortedRun, type OutgoingBlockExtent } from './extents.ts';
import {
  writeTransferSliceHeader,
  END_OF_TRANSFER_SOURCE_MARKER,
  blockExtentBytes,
  writeBlockExtentHeader,
} from '../jobs/transfer-slice.ts';

const EXTENTS_PER_SLICE = 4;

/** Bytes reserved in each slice (transfer message) for the headers that give the keys and sizes of its blocks. */
const HEADS_BYTES = 16 * 1024;

interface Source {
  readonly number: number;
  readonly extents: Generator<OutgoingBlockExtent, void>;
  next: OutgoingBlockExtent | undefined;
}

interface Read {
  readonly table: Table;
  readonly extent: OutgoingBlockExtent;
  readonly at: number;
}

export function rangeHasAtLeastBytes(
  snapshot: Snapshot,
  range: KeyRange,
  compressor: Compressor,
  least: number,
): boolean {
  let bytes = 0;
  for (const run of snapshot.runs) {
    for (const extent of blockExtentsOfSortedRun(run, range, compressor, least)) {
      bytes += blockExtentBytes(extent);
      if (bytes >= least) return true;
    }
  }
  return false;
}

/** The export of one key range. Its methods throw a `DamageError` or a `DiskError` if a table cannot be read. */
export class RangeExport {
  readonly #sliceBytes: number;
  readonly #writer: ByteWriter;
  readonly #count: number;
  /** The sorted runs and memtables whose end marker has not been sent yet. */
  #sources: Source[];

  /**
   * Each exported slice holds at most `sliceBytes` of blocks, unless it consists of a single extent (sequence of
   * consecutive blocks). The caller must keep the snapshot open until the last slice has been read.
   */
  constructor(snapshot: Snapshot, range: KeyRange, compressor: Compressor, sliceBytes: number) {
    const maxBytes = sliceBytes / (EXTENTS_PER_SLICE + 0.25);
    const sources = [
      blockExtentsOfMemtables(snapshot.memoryCursor(range), range, maxBytes),
      ...snapshot.runs.map((run) => blockExtentsOfSortedRun(run, range, compressor, maxBytes)),
    ];
    this.#sliceBytes = sliceBytes;
    this.#writer = new ByteWriter(sliceBytes + HEADS_BYTES);
    this.#count = sources.length;
    this.#sources = sources.map((extents, number) => ({ number, extents, next: nextOf(extents) }));
  }

  get isDone(): boolean {
    return this.#sources.length === 0;
  }

  /** Returns the next slice, which is valid until the next call. */
  async next(): Promise<Uint8Array> {
    const reads = this.#layOut().map((read) => this.#read(read));
    // Wait for all reads to finish, even if one fails, before the caller can close the snapshot.
    await Promise.allSettled(reads);
    await Promise.all(reads);
    return this.#writer.written;
  }

  #layOut(): Read[] {
    const writer = this.#writer;
    const reads: Read[] = [];
    writeTransferSliceHeader(writer, this.#count);
    for (let [source, bytes] = [this.#lowest(), 0]; source?.next !== undefined; source = this.#lowest()) {
      const extent = source.next;
      if (bytes > 0 && bytes + blockExtentBytes(extent) > this.#sliceBytes) break;
      bytes += blockExtentBytes(extent);
      const at = writeBlockExtentHeader(writer, source.number, extent);
      if (extent.from instanceof Uint8Array) writer.bytes.set(extent.from, at);
      else reads.push({ table: extent.from, extent, at });
      source.next = nextOf(source.extents);
    }
    for (const { number, next } of this.#sources)
      if (next === undefined) writeBlockExtentHeader(writer, number, END_OF_TRANSFER_SOURCE_MARKER);
    this.#sources = this.#sources.filter(({ next }) => next !== undefined);
    return reads;
  }

  #lowest(): Source | undefined {
    let lowest: Source | undefined;
    for (const source of this.#sources) {
      if (source.next === undefined) continue;
      if (lowest?.next === undefined || compareKeys(source.next.lowest, lowest.next.lowest) < 0) lowest = source;
    }
    return lowest;
  }

  async #read({ table, extent, at }: Read): Promise<void> {
    const length = blockExtentBytes(extent);
    const read = await table.file.readLater(this.#writer.bytes, at, length, extent.offset);
    if (read < length) throw new DamageError(table.path, extent.offset, 'the file ends inside a block');
  }
}

function nextOf(extents: Generator<OutgoingBlockExtent, void>): OutgoingBlockExtent | undefined {
  return extents.next().value ?? undefined;
}
