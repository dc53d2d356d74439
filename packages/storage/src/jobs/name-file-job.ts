/**
 * The worker job that writes a table's name file or term file for one database. The file is written under its final
 * name, because its footer reveals an incomplete write, and a missing file is only built again.
 */
import { assert } from '@torc/base/assert';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { ABSENT_RECORD } from '../absent-record.ts';
import { CURSOR_AT_END, CURSOR_AT_ENTRY, type Cursor } from '../cursor.ts';
import { encodeKey, isRowBucket, keyRangeOfBucket } from '../key.ts';
import { BoundedCursor } from '../read/bounded-cursor.ts';
import { removeIfPossible } from '../remove-files.ts';
import type { BlockSource } from '../sstable/block-source.ts';
import { nameFileIdOf, PLACEHOLDER_POSITION } from '../sstable/name-file.ts';
import { nameFileName, tableName } from '../sstable/names.ts';
import { Table } from '../sstable/table.ts';
import { TableCursor } from '../sstable/table-cursor.ts';
import type { TableFileId } from '../sstable/table-format.ts';
import { TableWriter } from '../sstable/table-writer.ts';
import { decodeJob, encodeJob, type NameFileJob } from './job-codec.ts';
import type { WorkerResources } from './job-resources.ts';
import { JobThrottle } from './job-throttle.ts';
import { NameSorter } from './name-sorter.ts';
import { ReadAhead } from './read-ahead.ts';
import { withStubsOutside } from '../sstable/block-stub.ts';
import { Postings } from '../term-index/postings.ts';
import { writeSegment } from '../term-index/term-file.ts';

/** The job checks for abort, and yields to other jobs, after at most this many bytes. */
const MAX_PIECE_BYTES = 512 * 1024;

/**
 * Reading a table costs much less than merging it. Only this part of the bytes that are read counts towards the rate
 * limit, beside the bytes that are written.
 */
const READ_WEIGHT = 1 / 4;

/** Returns the file's encoded `TableFileId`. */
export async function nameFileJob(
  ports: WorkerResources,
  input: Uint8Array,
  [control]: readonly SharedArrayBuffer[],
): Promise<Uint8Array> {
  const { disk, clock, compressor, probe, bufferPool } = ports;
  const job = decodeJob<NameFileJob>(input);
  const table = Table.open(disk, tableName(job.table), job.table, compressor);
  const reader = new ReadAhead(table, compressor, probe, bufferPool);
  const id: TableFileId = nameFileIdOf(table, job.db);
  const path = nameFileName(job);
  let writer: TableWriter | undefined;
  try {
    const pace = new JobThrottle(clock, control as SharedArrayBuffer, job.pace);
    const range = keyRangeOfBucket(job.db);
    const hasRows = isRowBucket(job.db);
    const blocks: BlockSource = { acceptsStub: () => !hasRows, peek: (owner, handle) => reader.peek(owner, handle) };
    const cursor = new BoundedCursor(
      new TableCursor(table, withStubsOutside([range], blocks), job.holes),
      range,
      job.holes,
    );
    removeIfPossible(disk, [path]);
    writer = new TableWriter(ports, { ...id, path }, { ...job.settings, filterBitsPerKey: 0 });
    if (hasRows) await writeTerms(cursor, job, writer, pace);
    else await writeNames(cursor, new NameSorter(job.db, table.meta, job.sortBytes), writer, { pace, probe });
    if (writer.entries === 0) {
      const placeholder = encodeKey(job.db, PLACEHOLDER_POSITION);
      writer.add(placeholder, 0, placeholder.length, ABSENT_RECORD, 0, RECORD_HEADER_BYTES);
    }
    writer.finish();
    return encodeJob(id);
  } finally {
    writer?.abandon();
    reader.release();
    table.close();
  }
}

async function writeNames(
  cursor: Cursor,
  sorter: NameSorter,
  writer: TableWriter,
  { pace, probe }: Pick<WorkerResources, 'probe'> & { readonly pace: JobThrottle },
): Promise<void> {
  try {
    do {
      await collect(cursor, sorter, pace, probe.planted('names-omit-tombstones'));
      for (const steps = sorter.sort(); steps.next().done !== true;) await pace.throttle(0);
      await write(sorter, writer, pace);
      if (sorter.limit !== undefined) probe.reached('names-sorted-in-passes');
    } while (sorter.beginNextPass());
  } finally {
    sorter.release();
  }
}

/** Reads the rows once, and writes a segment whenever their terms have filled the memory. */
async function writeTerms(cursor: Cursor, job: NameFileJob, writer: TableWriter, pace: JobThrottle): Promise<void> {
  let code = cursor.seek(new Uint8Array(0), 0, 0);
  for (let segment = 0; code === CURSOR_AT_ENTRY; segment += 1) {
    const postings = new Postings();
    while (code === CURSOR_AT_ENTRY && postings.sizeBytes < job.sortBytes) {
      const maxBytes = pace.pieceBytes(MAX_PIECE_BYTES);
      let bytes = 0;
      for (; code === CURSOR_AT_ENTRY && bytes < maxBytes && postings.sizeBytes < job.sortBytes; code = cursor.next()) {
        postings.add(cursor);
        bytes += READ_WEIGHT * (cursor.keyEnd - cursor.keyStart + cursor.recordEnd - cursor.recordStart);
      }
      await pace.throttle(bytes);
    }
    for (const bytes of writeSegment(postings, job.db, segment, writer)) await pace.throttle(bytes);
  }
  assert(code === CURSOR_AT_END, 'a job must load its own blocks');
}

async function collect(cursor: Cursor, sorter: NameSorter, pace: JobThrottle, omitsTombstones: boolean): Promise<void> {
  let code = cursor.seek(new Uint8Array(0), 0, 0);
  const collectPiece = (maxBytes: number): number => {
    let bytes = 0;
    for (; code === CURSOR_AT_ENTRY && bytes < maxBytes; code = cursor.next()) {
      if (!(omitsTombstones && winningSiblingIsTombstone(cursor.recordBytes, cursor.recordStart))) sorter.add(cursor);
      bytes += READ_WEIGHT * (cursor.keyEnd - cursor.keyStart + cursor.recordEnd - cursor.recordStart);
    }
    return bytes;
  };
  while (code === CURSOR_AT_ENTRY) await pace.throttle(collectPiece(pace.pieceBytes(MAX_PIECE_BYTES)));
  assert(code === CURSOR_AT_END, 'a job must load its own blocks');
}

async function write(sorter: NameSorter, writer: TableWriter, pace: JobThrottle): Promise<void> {
  let place = 0;
  const writePiece = (maxBytes: number): number => {
    let bytes = 0;
    for (; place < sorter.count && bytes < maxBytes; place += 1) bytes += sorter.write(place, writer);
    return bytes;
  };
  while (place < sorter.count) await pace.throttle(writePiece(pace.pieceBytes(MAX_PIECE_BYTES)));
}
