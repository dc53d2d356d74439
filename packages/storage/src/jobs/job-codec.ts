/**
 * The messages between the engine and its worker, as JSON in ASCII: there are a few jobs a minute, and a reader of a
 * trace can read them. Keys go as hexadecimal.
 */
import { asciiBytes } from '@torc/base/bytes';
import { hexBytes, hexText } from '@torc/base/hex';
import type { DamagedBlock } from '../inspect/table-check.ts';
import type { HashKeys } from '../key-hash.ts';
import type { KeyRange } from '../key.ts';
import type { TableMeta, TableSettings } from '../sstable/table-meta.ts';
import type { LiveTable } from '../version/version.ts';

/** Words of the control buffer, the first of a job's shared buffers: the engine writes, the worker looks now and then. */
export const CONTROL_BYTES = 16;
/** Not 0: the job ends with an error at its next look. */
export const CONTROL_ABORT = 0;
/** Bytes a second that a compaction may write; 0: no limit. */
export const CONTROL_RATE = 1;
/** Not 0: a flush waits; compactions stand still. */
export const CONTROL_YIELD = 2;
/** Bytes a second that a scrub may read; 0: the rate of its job. */
export const CONTROL_SCRUB_RATE = 3;

export interface OutputFile {
  readonly number: number;
  readonly nonceLow: number;
  readonly nonceHigh: number;
}

export interface FlushJob {
  readonly outputs: readonly OutputFile[];
  /** A table ends when it has this size; absent: there is one. */
  readonly targetBytes?: number;
  readonly settings: TableSettings;
  /** How far each chunk, the shared buffers behind the control, is filled. */
  readonly filled: readonly number[];
  readonly entries: number;
}

export interface CompactJob {
  /** Newest run first; within a run in key order. */
  readonly runs: readonly { readonly tables: readonly InputTable[] }[];
  /** Newest first: what they have a whole record of is left out. They stay as they are. */
  readonly newer: readonly { readonly tables: readonly InputTable[] }[];
  readonly range: KeyRange;
  readonly atBottom: boolean;
  readonly horizon: number;
  readonly wallMs: number;
  readonly outputs: readonly OutputFile[];
  readonly targetBytes: number;
  /** The job gives up when less than this is left on the disk. */
  readonly keepFreeBytes: number;
  readonly settings: TableSettings;
}

export interface InputTable {
  readonly number: number;
  readonly firstKey: Uint8Array;
  readonly lastKey: Uint8Array;
  readonly holes: readonly KeyRange[];
}

export function inputOf({ placed: { meta, holes } }: LiveTable): InputTable {
  return { number: meta.number, firstKey: meta.firstKey, lastKey: meta.lastKey, holes };
}

export interface SampleJob {
  /** Newest run first. `offsets`: ascending positions in the table's file whose entries are sampled. */
  readonly runs: readonly { readonly tables: readonly (InputTable & { readonly offsets: readonly number[] })[] }[];
  readonly secret: HashKeys;
}

export interface SampleResult {
  /** Number of samples whose key has a whole record in a newer table. */
  readonly superseded: number;
  /** The other samples, except those in holes. */
  readonly current: readonly { readonly key: Uint8Array; readonly recordBytes: number }[];
  readonly readBytes: number;
}

export interface FlushResult {
  /** In key order; none when nothing was alive in the memtable. */
  readonly metas: readonly TableMeta[];
}

export interface CompactResult {
  readonly metas: readonly TableMeta[];
  readonly bytesIn: number;
  /** Keys whose version here was a value that had expired, and was dropped. */
  readonly droppedValues: readonly Uint8Array[];
}

/** Files that nothing names any more. */
export interface RemoveJob {
  readonly paths: readonly string[];
}

export interface ScrubJob {
  readonly table: number;
  /** All keys of the table: what is damaged when it does not open any more. */
  readonly range: KeyRange;
  /** The directory's secret, to ask the filters. */
  readonly hashKey0: number;
  readonly hashKey1: number;
  /** 0: no limit. */
  readonly bytesPerSecond: number;
}

export interface ScrubResult {
  readonly blocks: number;
  readonly bytes: number;
  readonly damaged: readonly DamagedBlock[];
  /** Blocks that the disk did not give. */
  readonly unreadable: number;
}

export function encodeJob(job: unknown): Uint8Array {
  return asciiBytes(
    JSON.stringify(job, (_, value: unknown) => (value instanceof Uint8Array ? { hex: hexText(value) } : value)),
  );
}

export function decodeJob<T>(bytes: Uint8Array): T {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return JSON.parse(text, (_, value: unknown) => (isHex(value) ? hexBytes(value.hex) : value)) as T;
}

function isHex(value: unknown): value is { readonly hex: string } {
  return typeof value === 'object' && value !== null && 'hex' in value && typeof value.hex === 'string';
}
