/**
 * The flush job, run in the worker. It writes a frozen memtable in key order to one table, or to several if disk space
 * is short. The memtable's chunks are read-only by then, and are shared instead of copied.
 */
import { largeBuffers } from '@torc/base/large-buffers';
import { chunkOfArenaRef, offsetOfArenaRef, prefetchEntries } from '../memtable/arena.ts';
import { isLargeChunk } from '../memtable/chunk-pool.ts';
import { ENTRY_HEADER_BYTES, entryKeyBytes, entryRecordBytes } from '../memtable/entry-layout.ts';
import { MultiTableMergeOutput } from '../compaction/merge-tables.ts';
import type { KeyRange } from '../key.ts';
import type { TableFileId } from '../sstable/table-format.ts';
import { isKeyInRanges } from '../version/version.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { TableWriter } from '../sstable/table-writer.ts';
import { jobResourcesWithGlobalKeyFilter, type TableJobResources, type WorkerResources } from './job-resources.ts';
import { decodeJob, encodeJob, type FlushJob, type FlushResult } from './job-codec.ts';
import { removeIfPossible } from '../remove-files.ts';
import { JobThrottle } from './job-throttle.ts';
import { sortedEntryRefs } from './sorted-entries.ts';
import { publishTables, temporaryTableName } from './publish-table.ts';

/** The flush job checks whether it has been aborted after at most this many bytes. */
const MAX_PIECE_BYTES = 1024 * 1024;

const PREFETCH_ENTRIES = 64;

export async function flushJob(
  ports: WorkerResources,
  input: Uint8Array,
  shared: readonly SharedArrayBuffer[],
): Promise<Uint8Array> {
  const job = decodeJob<FlushJob>(input);
  const [control, keyFilter, ...buffers] = shared;
  const chunks = buffers.map((buffer) => new Uint8Array(buffer));
  const pace = new JobThrottle(ports.clock, control as SharedArrayBuffer, 'flush');
  const all = sortedEntryRefs(chunks, job.filled, job.entries);
  const { omitted } = job;
  const refs = omitted === undefined ? all : all.filter((ref) => !isEntryIn(omitted, chunks, ref));
  const result: FlushResult = {
    metas: await write(jobResourcesWithGlobalKeyFilter(ports, keyFilter), job, pace, chunks, refs),
  };
  for (const buffer of buffers) if (isLargeChunk(buffer)) largeBuffers.discardedShared(buffer.byteLength);
  return encodeJob(result);
}

async function write(
  ports: TableJobResources,
  job: FlushJob,
  pace: JobThrottle,
  chunks: readonly Uint8Array[],
  refs: Int32Array,
): Promise<readonly TableMeta[]> {
  const used: number[] = [];
  const output = new MultiTableMergeOutput(() => {
    const file = job.outputs[used.length] as TableFileId;
    used.push(file.number);
    return new TableWriter(ports, { ...file, path: temporaryTableName(file.number) }, job.settings);
  }, job.targetBytes ?? Number.POSITIVE_INFINITY);
  try {
    for (let at = 0; at < refs.length;) {
      const { next, bytes } = addPiece(output, chunks, refs, at, pace.pieceBytes(MAX_PIECE_BYTES));
      at = next;
      if (at < refs.length) await pace.throttle(bytes);
    }
    output.finish();
    if (used.length > 0) publishTables(ports.disk, ports.probe, used);
    return output.finished;
  } catch (error) {
    output.abandon();
    removeIfPossible(ports.disk, used.map(temporaryTableName));
    throw error;
  }
}

/** Adds about `pieceBytes` of entries, starting at index `from`. Returns their size, and the next index. */
function addPiece(
  output: MultiTableMergeOutput,
  chunks: readonly Uint8Array[],
  refs: Int32Array,
  from: number,
  pieceBytes: number,
): { readonly next: number; readonly bytes: number } {
  let at = from;
  let bytes = 0;
  for (; at < refs.length && bytes < pieceBytes; at += 1) {
    if (at % PREFETCH_ENTRIES === 0) prefetchEntries(chunks, refs, at, Math.min(refs.length, at + PREFETCH_ENTRIES));
    bytes += addEntry(output, chunks, refs[at] as number);
  }
  return { next: at, bytes };
}

function isEntryIn(ranges: readonly KeyRange[], chunks: readonly Uint8Array[], ref: number): boolean {
  const [bytes, at] = [chunks[chunkOfArenaRef(ref)] as Uint8Array, offsetOfArenaRef(ref)];
  const keyStart = at + ENTRY_HEADER_BYTES;
  return isKeyInRanges(ranges, bytes, keyStart, keyStart + entryKeyBytes(bytes, at));
}

function addEntry(output: MultiTableMergeOutput, chunks: readonly Uint8Array[], ref: number): number {
  const bytes = chunks[chunkOfArenaRef(ref)] as Uint8Array;
  const at = offsetOfArenaRef(ref);
  const keyStart = at + ENTRY_HEADER_BYTES;
  const recordStart = keyStart + entryKeyBytes(bytes, at);
  const recordEnd = recordStart + entryRecordBytes(bytes, at);
  output.add(bytes, keyStart, recordStart, bytes, recordStart, recordEnd);
  return recordEnd - keyStart;
}
