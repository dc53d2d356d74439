/**
 * Write throttling. Writes are not delayed while flushes and compactions keep up. As the backlog grows they are delayed
 * more and more, but never stalled completely. The delay is a pure function of the backlog.
 */
import { Refusal } from '@torc/base/errors';
import type { EngineParts } from '../engine-parts.ts';
import type { EngineOptions } from '../options.ts';

export interface FlushAndCompactionBacklog {
  /** Bytes in unflushed memtables, including the active one. */
  readonly unflushedBytes: number;
  readonly memtableBytes: number;
  /**
   * Sorted runs in the fullest tier, as a multiple of the runs that one merge takes (`compaction/wide-tiers.ts`). The
   * total number of runs is no measure of a backlog, because it grows with the data.
   */
  readonly tierBacklog: number;
  /** The recent speed of flushes. */
  readonly flushBytesPerSecond: number;
}

/**
 * Returns the memtable size on which the limits for unflushed data are based: the configured size, or that of the
 * largest unflushed entry if it is larger. A single large value then does not throttle writes.
 */
export function effectiveMemtableBytes(
  { largestBytes }: EngineParts['memtables'],
  { memtableBytes }: Pick<EngineOptions, 'memtableBytes'>,
): number {
  return Math.max(memtableBytes, largestBytes);
}

/** Returns the engine's backlog, or `undefined` if it is far from throttling writes. */
export function flushAndCompactionBacklogOf(
  { memtables, versionSet, flusher, compactor }: EngineParts,
  options: Pick<EngineOptions, 'memtableBytes'>,
): FlushAndCompactionBacklog | undefined {
  if (memtables.frozen.length === 0 && versionSet.current.runs.length === 0) return undefined;
  const { tierBacklog } = compactor;
  const unflushedBytes = memtables.usedBytes;
  if (tierBacklog <= FREE_MERGES && unflushedBytes <= FREE_MEMTABLES * options.memtableBytes) return undefined;
  return {
    unflushedBytes,
    memtableBytes: effectiveMemtableBytes(memtables, options),
    tierBacklog,
    flushBytesPerSecond: flusher.bytesPerSecond,
  };
}

/**
 * Write throttling starts at `FREE_MEMTABLES` unflushed memtables, or when a tier has the runs for `FREE_MERGES`
 * merges: the running one, and the next. It increases up to its full level at `FULL_MEMTABLES` or `FULL_MERGES`, where
 * `writePressureOf` returns 1.
 */
const FREE_MEMTABLES = 2;
const FULL_MEMTABLES = 3.5;

const FREE_MERGES = 2;
const FULL_MERGES = 4;

/**
 * At full write throttling (when `writePressureOf` returns 1), the write rate is limited to `MIN_SHARE` of the flush
 * speed. If the backlog keeps growing, each further unflushed memtable multiplies that limit by `SHARE_A_MEMTABLE`.
 */
const MIN_SHARE = 0.1;
const SHARE_A_MEMTABLE = 1 / 3;

/** Maximum time by which write throttling delays a log batch, regardless of the batch's size. */
const MAX_DELAY_MS = 500;

/** Returns how long to delay a batch of `openBytes`, in ms. */
export function writeDelayMs(openBytes: number, backlog: FlushAndCompactionBacklog): number {
  const pressure = writePressureOf(backlog);
  if (pressure <= 0) return 0;
  const beyond = Math.max(backlog.unflushedBytes / backlog.memtableBytes - FULL_MEMTABLES, 0);
  const share = (1 + (MIN_SHARE - 1) * pressure) * SHARE_A_MEMTABLE ** beyond;
  return Math.min((openBytes / (share * backlog.flushBytesPerSecond)) * 1000, MAX_DELAY_MS);
}

/**
 * Returns how strongly writes should be throttled. 0 means not at all. 1 means that the unflushed memtables or the
 * sorted runs have reached their intended maximum.
 */
export function writePressureOf(backlog: FlushAndCompactionBacklog | undefined): number {
  if (backlog === undefined) return 0;
  const { unflushedBytes, memtableBytes, tierBacklog } = backlog;
  const memtables = unflushedBytes / memtableBytes;
  return Math.max(
    between(FREE_MEMTABLES, FULL_MEMTABLES, memtables),
    between(FREE_MERGES, FULL_MERGES, tierBacklog),
    0,
  );
}

function between(low: number, high: number, value: number): number {
  return Math.min((value - low) / (high - low), 1);
}

/** The range of `largeWriteIntervalMs` while flushes are behind. */
const LARGE_WRITE_INTERVAL_MS = { min: 2000, max: 10_000 };

/**
 * Returns the minimum time between two large writes, which is 0 up to 2.75 unflushed memtables. Delaying
 * batches does not slow such writes enough. They are not stopped completely, because the backlog may persist.
 */
export function largeWriteIntervalMs(usedBytes: number, memtableBytes: number): number {
  const memtables = usedBytes / memtableBytes;
  if (memtables <= (FREE_MEMTABLES + FULL_MEMTABLES) / 2) return 0;
  const { min, max } = LARGE_WRITE_INTERVAL_MS;
  // Once writes are rejected, a longer wait would only delay the error.
  if (isMemoryFull(usedBytes, memtableBytes)) return min;
  return Math.min(min / SHARE_A_MEMTABLE ** Math.max(memtables - FULL_MEMTABLES, 0), max);
}

/** Writes are rejected when the unflushed data exceeds this many full memtables. */
const MAX_MEMTABLES = 8;

export function isMemoryFull(usedBytes: number, memtableBytes: number): boolean {
  return usedBytes > MAX_MEMTABLES * memtableBytes;
}

/**
 * Extra unflushed bytes allowed beyond the limit at which client writes are rejected (`MAX_MEMTABLES`). The margin is
 * for writes replicated from a leader, which cannot be rejected one by one.
 */
const OVERRUN_BYTES: number = 8 * 1024 * 1024;

export function isOverMemtableHardLimit(usedBytes: number, memtableBytes: number): boolean {
  return usedBytes > MAX_MEMTABLES * memtableBytes + OVERRUN_BYTES;
}

/** Throws a `Refusal` if too much data is waiting to be flushed. */
export function throwIfMemtablesFull(usedBytes: number, memtableBytes: number): void {
  if (!isMemoryFull(usedBytes, memtableBytes)) return;
  const why = 'writes are arriving faster than this node can flush them to disk: nothing was written; try again later';
  throw new Refusal('memory-full', why);
}
