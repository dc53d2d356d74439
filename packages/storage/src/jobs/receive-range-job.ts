/**
 * The worker job that receives one slice (one message of a key range's transfer) from another node. It merges the
 * sender's sources (its memtables and sorted runs) and writes the result directly to tables, bypassing the log, the
 * memtable, flush and compaction.
 *
 * The merge and its open table stay in the worker between slices. If the worker has lost them, the job fails.
 */
import { readU32, writeU32 } from '@torc/base/bytes';
import { DamageError, DiskError, ExecutorError } from '@torc/base/errors';
import { TableMerge } from '../compaction/merge-tables.ts';
import { formatVersionOfRecord } from '../directory-format.ts';
import { isRowBucket, type KeyRange, readBucketFromKeyPrefix } from '../key.ts';
import { MergeCursor } from '../read/merge-cursor.ts';
import { removeIfPossible } from '../remove-files.ts';
import type { TableFileId } from '../sstable/table-format.ts';
import type { TableMeta, TableSettings } from '../sstable/table-meta.ts';
import { TableWriter } from '../sstable/table-writer.ts';
import { REMOTE_TABLE_PATH_FOR_ERRORS, TransferredSortedRunCursor } from './transferred-sorted-run-cursor.ts';
import { areAllBlocksUncompressed, decodeTransferSlice, type TransferSliceMessage } from './transfer-slice.ts';
import { isKeyInRanges } from '../version/version.ts';
import { decodeJob, encodeJob } from './job-codec.ts';
import { publishTables, temporaryTableName } from './publish-table.ts';
import type { TableJobResources } from './job-resources.ts';
import { FORMAT_VERSION_OF_RELEASE_0_7 } from '../commit-log/frame.ts';

/**
 * Maximum amount of received data that the job buffers before merging it. The limit fits a few blocks of the maximum
 * size. If the sender sends its blocks in key order, the buffered data stays far below it.
 */
const MAX_HELD_BYTES = 256 * 1024 * 1024;

/** A merge rule that keeps every record, including tombstones and expired values. */
const KEEP_ALL_RECORDS = { atBottom: true, horizon: 0, wallMs: 0 };

export interface ReceiveRangeJob {
  /**
   * Identifies the key range transfer that this job belongs to. The id is the number of the first table that the
   * transfer writes.
   */
  readonly id: number;
  readonly step: 'first' | 'next' | 'abandon';
  /**
   * Length in bytes of the received message, if it is passed to the worker in shared memory. Otherwise the message is
   * appended to the job's input.
   */
  readonly sharedBytes: number;
  readonly range: KeyRange;
  /** The file to create if this job has to start a new table. */
  readonly output: TableFileId;
  readonly targetBytes: number;
  /** The job fails if free disk space is below this. */
  readonly keepFreeBytes: number;
  readonly settings: TableSettings;
}

export interface ReceiveRangeResult {
  readonly isOutputUsed: boolean;
  /** The finished tables, under their final names. Present only after the transfer's last message. */
  readonly metas?: readonly TableMeta[];
  /** The version that a directory with the finished tables needs. */
  readonly formatVersion?: number;
}

export function encodeReceiveRangeJob(job: ReceiveRangeJob, slice: Uint8Array): Uint8Array {
  const head = encodeJob(job);
  const input = new Uint8Array(4 + head.length + slice.length);
  writeU32(input, 0, head.length);
  input.set(head, 4);
  input.set(slice, 4 + head.length);
  return input;
}

export class IncomingRangeTransfers {
  readonly #open = new Map<number, IncomingTransfer>();

  run(parts: TableJobResources, input: Uint8Array, room: SharedArrayBuffer | undefined): Uint8Array {
    const sliceAt = 4 + readU32(input, 0);
    const job = decodeJob<ReceiveRangeJob>(input.subarray(4, sliceAt));
    let reception = this.#open.get(job.id);
    this.#open.delete(job.id);
    if (job.step === 'abandon') {
      reception?.abandon();
      return encodeJob({ isOutputUsed: false });
    }
    try {
      const slice = decodeTransferSlice(
        room === undefined ? input.subarray(sliceAt) : new Uint8Array(room, 0, job.sharedBytes),
      );
      if (job.step === 'first') reception = new IncomingTransfer(parts, job, slice.sources);
      if (reception === undefined)
        throw new ExecutorError('cannot continue receiving a table: the worker has no state for this table transfer');
      const result = reception.take(job, slice);
      if (result.metas === undefined) this.#open.set(job.id, reception);
      return encodeJob(result);
    } catch (error) {
      reception?.abandon();
      throw error;
    }
  }
}

class IncomingTransfer {
  readonly #parts: TableJobResources;
  readonly #sources: readonly TransferredSortedRunCursor[];
  readonly #merge: TableMerge;
  readonly #used: number[] = [];
  readonly #metas: TableMeta[] = [];
  #job: ReceiveRangeJob;
  #table: TableWriter | undefined;
  #skipsCodec = false;
  #formatVersion = 0;

  constructor(parts: TableJobResources, job: ReceiveRangeJob, sources: number) {
    this.#parts = parts;
    this.#job = job;
    this.#sources = Array.from({ length: sources }, () => new TransferredSortedRunCursor(parts.compressor));
    this.#merge = new TableMerge(new MergeCursor(this.#sources), this, KEEP_ALL_RECORDS);
  }

  take(job: ReceiveRangeJob, { extents }: TransferSliceMessage): ReceiveRangeResult {
    const { disk, probe } = this.#parts;
    this.#job = job;
    if (disk.freeBytes() < job.keepFreeBytes)
      throw new DiskError(
        'full',
        '',
        'cannot store the received table: the remaining disk space is reserved for the commit log',
      );
    for (const extent of extents) this.#sources[extent.source]?.add(extent);
    this.#skipsCodec = areAllBlocksUncompressed(extents);
    // Finish a table only between slices (received messages). Each slice then starts at most one table, and needs only
    // one output file.
    if ((this.#table?.writtenBytes ?? 0) >= job.targetBytes) this.#finishTable();
    const isDone = this.#merge.step(Number.POSITIVE_INFINITY) === 'done';
    const isOutputUsed = this.#used.at(-1) === job.output.number;
    if (this.#sources.reduce((sum, { heldBytes }) => sum + heldBytes, 0) > MAX_HELD_BYTES) {
      throw new DamageError(REMOTE_TABLE_PATH_FOR_ERRORS, 0, 'the blocks of the table did not arrive in key order');
    }
    for (const source of this.#sources) source.copyOutOfSlice();
    if (!isDone) return { isOutputUsed };
    this.#finishTable();
    publishTables(disk, probe, this.#used);
    return { isOutputUsed, metas: this.#metas, formatVersion: this.#formatVersion };
  }

  add(
    keyBytes: Uint8Array,
    keyStart: number,
    keyEnd: number,
    recordBytes: Uint8Array,
    recordStart: number,
    recordEnd: number,
  ): void {
    this.#table ??= this.#beginTable();
    const version = isRowBucket(readBucketFromKeyPrefix(keyBytes, keyStart))
      ? FORMAT_VERSION_OF_RELEASE_0_7
      : formatVersionOfRecord(recordBytes[recordStart] as number, recordBytes[recordStart + 1] as number);
    this.#formatVersion = Math.max(this.#formatVersion, version);
    this.#table.skipsCodec = this.#skipsCodec;
    this.#table.add(keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd);
  }

  abandon(): void {
    this.#table?.abandon();
    removeIfPossible(this.#parts.disk, this.#used.map(temporaryTableName));
  }

  #beginTable(): TableWriter {
    const { output, settings } = this.#job;
    this.#used.push(output.number);
    return new TableWriter(this.#parts, { ...output, path: temporaryTableName(output.number) }, settings);
  }

  #finishTable(): void {
    const meta = this.#table?.finish();
    this.#table = undefined;
    if (meta === undefined) return;
    const isInside = [meta.firstKey, meta.lastKey].every((key) => isKeyInRanges([this.#job.range], key, 0, key.length));
    if (!isInside)
      throw new DamageError(REMOTE_TABLE_PATH_FOR_ERRORS, 0, 'the table has keys outside the transferred range');
    this.#metas.push(meta);
  }
}
