/**
 * The messages between the engine and its worker. They are ASCII JSON with keys in hexadecimal, which is readable in
 * traces and fast enough for a few jobs a minute.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { decodeHex } from '@torc/base/hex';
import type { DamagedBlock } from '../inspect/table-check.ts';
import type { KeyHashSeed } from '../key-hash.ts';
import type { KeyRange } from '../key.ts';
import type { TableFileId } from '../sstable/table-format.ts';
import type { TableMeta, TableSettings } from '../sstable/table-meta.ts';
import type { LiveTable } from '../version/version.ts';

export const JOB_KINDS = [
  'flush',
  'compact',
  'sample',
  'scrub',
  'remove',
  'receive',
  'filter',
  'summary',
  'names',
] as const;

/**
 * Size of the control buffer, through which the engine controls a running job. It is the first shared buffer passed to
 * the job. The engine writes 32-bit words to it, and the worker thread polls them.
 */
export const JOB_CONTROL_BUFFER_BYTES = 20;
/**
 * Index of the abort flag in the control buffer, which the engine shares with a job. If the flag is nonzero, the job
 * fails the next time it polls the buffer.
 */
export const CONTROL_BUFFER_ABORT_INDEX = 0;
/**
 * Index of the word in the shared control buffer that holds the compaction rate limit. The limit is in bytes per
 * second, and 0 means no limit.
 */
export const CONTROL_BUFFER_COMPACTION_RATE_INDEX = 1;
/**
 * Index of a flag in the control buffer, which the engine shares with its background jobs. The flag is nonzero while a
 * flush is running at full speed, and compactions pause until it is cleared.
 */
export const CONTROL_BUFFER_PAUSE_INDEX = 2;
/**
 * Index of the word in the shared control buffer that holds the scrub rate limit. The limit is in bytes per second, and
 * 0 means that the job uses the rate given in its own input.
 */
export const CONTROL_BUFFER_SCRUB_RATE_INDEX = 3;
/** Index of the word that holds the flush rate limit, in bytes per second. 0 means no limit. */
export const CONTROL_BUFFER_FLUSH_RATE_INDEX = 4;

export interface FlushJob {
  readonly outputs: readonly TableFileId[];
  /** Target size of each table. If absent, a single table is written. */
  readonly targetBytes?: number;
  readonly settings: TableSettings;
  /** Bytes used in each memtable chunk. The chunks are passed as shared buffers. */
  readonly filled: readonly number[];
  readonly entries: number;
  /** Key ranges whose entries are not written. */
  readonly omitted?: readonly KeyRange[];
}

export interface CompactJob {
  /** The sorted runs to merge, newest first. The tables of each run are in key order. */
  readonly runs: readonly { readonly tables: readonly JobInputTable[] }[];
  /**
   * Sorted runs that are newer than the inputs, newest first. The job does not rewrite them. It only looks up keys in
   * them, to omit overwritten records from its output.
   */
  readonly newer: readonly { readonly tables: readonly JobInputTable[] }[];
  readonly range: KeyRange;
  readonly atBottom: boolean;
  readonly horizon: number;
  readonly wallMs: number;
  readonly databaseHorizons?: Readonly<Record<number, number>> | undefined;
  readonly outputs: readonly TableFileId[];
  readonly targetBytes: number;
  /** The job fails if free disk space drops below this. */
  readonly keepFreeBytes: number;
  /** Whether the job shares its thread with flushes, and so pauses while one runs at full speed. */
  readonly sharesThread: boolean;
  readonly settings: TableSettings;
}

export interface JobInputTable {
  readonly number: number;
  readonly firstKey: Uint8Array;
  readonly lastKey: Uint8Array;
  readonly holes: readonly KeyRange[];
}

export function toJobInputTable({ placed: { meta, holes } }: LiveTable): JobInputTable {
  return { number: meta.number, firstKey: meta.firstKey, lastKey: meta.lastKey, holes };
}

export interface GarbageSamplingJob {
  /**
   * The sorted runs to sample, newest first. Each table's `offsets` are the file offsets, in ascending order, at which
   * an entry is sampled.
   */
  readonly runs: readonly { readonly tables: readonly (JobInputTable & { readonly offsets: readonly number[] })[] }[];
  readonly secret: KeyHashSeed;
}

export interface GarbageSamplingResult {
  /** Number of samples whose key also has a record in a newer table. */
  readonly superseded: number;
  /**
   * The sampled records that are still live: no newer table has their key, and their key range has not been dropped
   * from their table.
   */
  readonly current: readonly { readonly key: Uint8Array; readonly recordBytes: number }[];
  readonly readBytes: number;
}

export interface FlushResult {
  /** The new tables in key order. Empty if the memtable had no live entries. */
  readonly metas: readonly TableMeta[];
}

export interface CompactResult {
  readonly metas: readonly TableMeta[];
  readonly bytesIn: number;
  /** The keys of the expired values that the compaction dropped. */
  readonly droppedValues: readonly Uint8Array[];
  /** See `TableMerge.purgedStamps`. */
  readonly purgedStamps: readonly (readonly [bucket: number, stamp: number])[];
}

/**
 * The input of the job that adds a table's keys to the engine-wide Bloom filter, which is passed as a shared buffer.
 */
export interface LoadFilterJob {
  readonly table: number;
  readonly secret: KeyHashSeed;
}

export interface SummaryJob {
  readonly table: number;
  /** The summary's file is written only if this much disk space remains free. */
  readonly keepFreeBytes: number;
}

export interface NameFileJob {
  readonly table: number;
  readonly db: number;
  /** The table's holes, which may have damaged blocks. */
  readonly holes: readonly KeyRange[];
  /** The job whose rate limit applies. */
  readonly pace: 'flush' | 'compaction';
  readonly settings: TableSettings;
  /** The memory for sorting. More names are sorted in several passes. */
  readonly sortBytes: number;
}

/** The input of the job that deletes obsolete files. */
export interface RemoveFilesJob {
  readonly paths: readonly string[];
}

export interface ScrubJob {
  readonly table: number;
  /** The whole key range of the table to scrub. If the table cannot be opened, this range is reported as damaged. */
  readonly range: KeyRange;
  /** First half of the data directory's secret seed for hashing keys, which is needed to check the Bloom filters. */
  readonly hashKey0: number;
  readonly hashKey1: number;
  /** The scrub's rate limit in bytes per second, or 0 for no limit. */
  readonly bytesPerSecond: number;
}

export interface ScrubResult {
  readonly blocks: number;
  readonly bytes: number;
  readonly damaged: readonly DamagedBlock[];
  /** Number of blocks that could not be read because of a disk error. */
  readonly unreadable: number;
}

export function encodeJob(job: unknown): Uint8Array {
  return asciiBytes(
    JSON.stringify(job, (_, value: unknown) => (value instanceof Uint8Array ? { hex: value.toHex() } : value)),
  );
}

export function decodeJob<T>(bytes: Uint8Array): T {
  return JSON.parse(latin1Text(bytes), (_, value: unknown) => (isHex(value) ? decodeHex(value.hex) : value)) as T;
}

function isHex(value: unknown): value is { readonly hex: string } {
  return typeof value === 'object' && value !== null && 'hex' in value && typeof value.hex === 'string';
}
