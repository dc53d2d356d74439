/** The compaction job, run in the worker. It merges a key range of the input tables into new tables. */
import { assert } from '@torc/base/assert';
import { DiskError } from '@torc/base/errors';
import { MultiTableMergeOutput, TableMerge } from '../compaction/merge-tables.ts';
import type { Cursor } from '../cursor.ts';
import { compareKeys, type KeyRange } from '../key.ts';
import { BoundedCursor } from '../read/bounded-cursor.ts';
import { MergeCursor } from '../read/merge-cursor.ts';
import { SortedRunCursor } from '../read/sorted-run-cursor.ts';
import { removeIfPossible } from '../remove-files.ts';
import { tableName } from '../sstable/names.ts';
import { TableCursor } from '../sstable/table-cursor.ts';
import type { TableFileId } from '../sstable/table-format.ts';
import { hasLargeBlocks } from '../sstable/table-meta.ts';
import { TableWriter } from '../sstable/table-writer.ts';
import { Table } from '../sstable/table.ts';
import { type CompactJob, type CompactResult, decodeJob, encodeJob, type JobInputTable } from './job-codec.ts';
import { JobThrottle } from './job-throttle.ts';
import { type TableJobResources, jobResourcesWithGlobalKeyFilter, type WorkerResources } from './job-resources.ts';
import { LargeBlockCursor } from './large-block-cursor.ts';
import { SupersededKeyChecker } from './superseded-key-checker.ts';
import { publishTables, temporaryTableName } from './publish-table.ts';
import { ReadAhead } from './read-ahead.ts';

/** Bytes merged between checks for abort and rate limit. */
const MAX_PIECE_BYTES = 512 * 1024;

export async function compactJob(
  ports: WorkerResources,
  input: Uint8Array,
  shared: readonly SharedArrayBuffer[],
): Promise<Uint8Array> {
  const job = decodeJob<CompactJob>(input);
  const kind = job.sharesThread ? 'compaction' : 'parallel-compaction';
  const pace = new JobThrottle(ports.clock, shared[0] as SharedArrayBuffer, kind);
  const runs = job.runs.map(({ tables }) => new InputRun(ports, tables, job.range.from));
  const newer = new SupersededKeyChecker(ports, job.newer, job.settings);
  try {
    return encodeJob(await merge(jobResourcesWithGlobalKeyFilter(ports, shared[1]), job, pace, runs, newer));
  } finally {
    newer.close();
    for (const run of runs) run.close();
  }
}

/** Reads one of the sorted runs that the compaction merges. It keeps only one table open at a time. */
class InputRun {
  readonly cursor: Cursor;
  readonly #ports: WorkerResources;
  #table: Table | undefined;
  #reader: ReadAhead | LargeBlockCursor | undefined;

  constructor(ports: WorkerResources, tables: readonly JobInputTable[], from: Uint8Array) {
    this.#ports = ports;
    this.cursor = new SortedRunCursor(tables, (one) => this.#open(one, from));
  }

  close(): void {
    this.#reader?.release();
    this.#reader = undefined;
    this.#table?.close();
    this.#table = undefined;
  }

  #open({ number, holes }: JobInputTable, from: Uint8Array): Cursor {
    const { disk, compressor } = this.#ports;
    this.close();
    this.#table = Table.open(disk, tableName(number), number, compressor);
    const cursor = this.#cursorOf(this.#table, holes);
    // `holes` are key ranges that have already been compacted or dropped from this table, and their entries must be
    // filtered out. Skip the filter if all of these ranges end before the range being compacted now. That is the case
    // for the ranges left by earlier steps of a full compaction.
    const areBelow = holes.every(({ to }) => to !== undefined && compareKeys(to, from) <= 0);
    return areBelow ? cursor : new BoundedCursor(cursor, { from: NO_KEY }, holes);
  }

  #cursorOf(table: Table, holes: readonly KeyRange[]): Cursor {
    const { compressor, probe, bufferPool } = this.#ports;
    if (hasLargeBlocks(table.meta)) return (this.#reader = new LargeBlockCursor(table, compressor, holes));
    this.#reader = new ReadAhead(table, compressor, probe, bufferPool);
    return new TableCursor(table, this.#reader, holes);
  }
}

const NO_KEY = new Uint8Array(0);

async function merge(
  ports: TableJobResources,
  job: CompactJob,
  pace: JobThrottle,
  inputs: readonly InputRun[],
  newer: SupersededKeyChecker,
): Promise<CompactResult> {
  const cursor = new BoundedCursor(new MergeCursor(inputs.map((input) => input.cursor)), job.range, []);
  const used: number[] = [];
  const output = new MultiTableMergeOutput(() => begin(ports, job, used), job.targetBytes);
  const work = new TableMerge(cursor, output, job, job.newer.length === 0 ? undefined : newer);
  try {
    for (;;) {
      const { bytesIn } = work;
      const progress = work.step(pace.pieceBytes(MAX_PIECE_BYTES));
      if (progress === 'done') break;
      assert(progress === 'more', 'a compaction job must load its own blocks');
      requireRoom(ports, job);
      await pace.throttle(work.bytesIn - bytesIn);
    }
    output.finish();
    publishTables(ports.disk, ports.probe, used);
  } catch (error) {
    output.abandon();
    removeIfPossible(ports.disk, [...used.map(temporaryTableName), ...used.map(tableName)]);
    throw error;
  }
  return {
    metas: output.finished,
    bytesIn: work.bytesIn,
    droppedValues: work.purgedKeys,
    purgedStamps: [...work.purgedStamps],
  };
}

/**
 * Fails the compaction if free disk space has fallen below the amount reserved for the commit log and for flushes.
 * Those have priority, because a compaction can be postponed and client writes cannot.
 */
function requireRoom({ disk }: WorkerResources, { keepFreeBytes }: CompactJob): void {
  if (disk.freeBytes() >= keepFreeBytes) return;
  throw new DiskError('full', '', 'compaction stopped: the remaining disk space is reserved for the commit log');
}

function begin(ports: TableJobResources, job: CompactJob, used: number[]): TableWriter {
  // `job.outputs` always has an unused element, because the engine reserves as many output files as the compaction
  // could possibly need (`maxOutputs`).
  const file = job.outputs[used.length] as TableFileId;
  used.push(file.number);
  return new TableWriter(ports, { ...file, path: temporaryTableName(file.number) }, job.settings);
}
