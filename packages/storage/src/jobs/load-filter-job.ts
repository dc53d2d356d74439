/** The worker job that reads one table and adds its keys to the engine-wide Bloom filter. It writes no file. */
import { readU32BigEndian } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { CURSOR_AT_ENTRY, type Cursor } from '../cursor.ts';
import { BlockedBloomFilter } from '../filter/blocked-bloom-filter.ts';
import { engineKeyHash, type KeyHashSeed } from '../key-hash.ts';
import { tableName } from '../sstable/names.ts';
import { TableCursor } from '../sstable/table-cursor.ts';
import { Table } from '../sstable/table.ts';
import { decodeJob, encodeJob, type LoadFilterJob } from './job-codec.ts';
import type { WorkerResources } from './job-resources.ts';
import { JobThrottle } from './job-throttle.ts';
import { ReadAhead } from './read-ahead.ts';

/** The job checks for abort and rate limit after at most this many keys or bytes. */
const PIECE_KEYS = 4096;
const PIECE_BYTES = 2 * 1024 * 1024;

const NO_KEY = new Uint8Array(0);

export async function loadFilterJob(
  { disk, clock, compressor, probe, bufferPool }: WorkerResources,
  input: Uint8Array,
  [control, filterBuffer]: readonly SharedArrayBuffer[],
): Promise<Uint8Array> {
  const job = decodeJob<LoadFilterJob>(input);
  const pace = new JobThrottle(clock, control as SharedArrayBuffer, 'compaction');
  const table = Table.open(disk, tableName(job.table), job.table, compressor);
  const blocks = new ReadAhead(table, compressor, probe, bufferPool);
  try {
    const filter = new BlockedBloomFilter(filterBuffer as SharedArrayBuffer);
    const copier = new KeyCopier(new TableCursor(table, blocks), filter, job.secret);
    while (copier.isAtEntry) await pace.throttle(copier.copyPiece(pace.pieceBytes(PIECE_BYTES)));
    // A key that is missing from the filter would be reported as absent.
    if (copier.keys !== table.meta.entries)
      throw new DamageError(table.path, 0, `the table has ${copier.keys} entries instead of ${table.meta.entries}`);
    return encodeJob({});
  } finally {
    blocks.release();
    table.close();
  }
}

class KeyCopier {
  keys = 0;
  isAtEntry: boolean;
  readonly #cursor: Cursor;
  readonly #filter: BlockedBloomFilter;
  readonly #secret: KeyHashSeed;
  readonly #hashes = new Uint32Array(PIECE_KEYS);
  readonly #positions = new Uint32Array(PIECE_KEYS);

  constructor(cursor: Cursor, filter: BlockedBloomFilter, secret: KeyHashSeed) {
    this.#cursor = cursor;
    this.#filter = filter;
    this.#secret = secret;
    this.isAtEntry = cursor.seek(NO_KEY, 0, 0) === CURSOR_AT_ENTRY;
  }

  /** Adds the next keys to the filter, and returns the size of their entries. */
  copyPiece(maxBytes: number): number {
    const cursor = this.#cursor;
    let count = 0;
    let bytes = 0;
    for (; this.isAtEntry && count < PIECE_KEYS && bytes < maxBytes; count += 1) {
      const { keyBytes, keyStart, keyEnd } = cursor;
      this.#hashes[count] = engineKeyHash(keyBytes, keyStart, keyEnd, this.#secret);
      this.#positions[count] = readU32BigEndian(keyBytes, keyStart + 2);
      bytes += keyEnd - keyStart + cursor.recordEnd - cursor.recordStart;
      this.isAtEntry = cursor.next() === CURSOR_AT_ENTRY;
    }
    this.#filter.addAll(this.#hashes, this.#positions, count);
    this.keys += count;
    return bytes;
  }
}
