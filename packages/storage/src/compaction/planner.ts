/**
 * Plans the next compaction step, as a pure function of the current sorted runs.
 *
 * The oldest run is called the bottom run. It is a single level of non-overlapping tables. The newer runs are called
 * upper runs. They are size-tiered: adjacent runs of similar size are merged. If that would free little space, only
 * wide merges are planned (`wide-tiers.ts`).
 *
 * When the upper runs reach a fraction of the bottom run's size, a full compaction merges them
 * into it. Each step merges one key range, so that the step is short and needs little disk space. The step then adds
 * that range to the `holes` of each upper table, the key ranges in which the table's entries are ignored. These ranges
 * show where to continue, so a full compaction survives a restart without any other state.
 *
 * Dropping a key range also adds it to the `holes` of tables. If such a table is in an upper run, a full compaction
 * starts. If it is in the bottom run, it is rewritten on its own.
 *
 * If a full compaction lacks the space to finish, or needs a damaged table, individual tables are shrunk instead
 * (`table-shrink.ts`).
 *
 * Invariant: the input runs of a step are adjacent in age, so every other run is newer or older than the whole output.
 */
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { type KeyRange, readBucketFromKeyPrefix } from '../key.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { coversKeyInterval, overlapsKeyInterval } from '../version/key-ranges.ts';
import { sumTableMeta, type LiveTable, type SortedRun } from '../version/version.ts';
import { uncompressedTableBytes } from './overwritten-bytes.ts';
import { purgeRuleOfBucket, type TombstonePurgeRule } from './purge-rule.ts';
import { planSingleTableCompaction } from './table-shrink.ts';
import { nextCompactionKeyRange } from './slice.ts';
import { estimateLiveBytes, estimateRangeBytes } from './range-size.ts';
import { wideMergeRuns, wideTiersOf } from './wide-tiers.ts';
import {
  bottomRunTablesToCompact,
  nonBottomSortedRunsToCompact,
  type FullCompactionRequest,
} from './full-compaction-request.ts';

export interface CompactionPlanOptions {
  readonly tierRuns: number;
  readonly upperShare: number;
  /**
   * The memtable size. A flush produces a sorted run of about this size, so it defines the smallest tier of size-tiered
   * compaction.
   */
  readonly memtableBytes: number;
  /** Approximate input size of one compaction step into the bottom level. */
  readonly stepBytes: number;
  /** Whether the disk is full. If so, compactions that free space should run immediately. */
  readonly isDiskFull: boolean;
  /**
   * Whether more key ranges are about to be dropped. If so, the planner postpones reclaiming the space of the ranges
   * dropped so far, to avoid rewriting the same tables again.
   */
  readonly expectsDrops: boolean;
  /** Disk space available for the step's output. */
  readonly roomBytes: number;
  /** Estimated size of the keys and records in tables that newer records have replaced. */
  readonly replacedBytes: number;
  /** The fraction of the values in tables that are neither deleted nor replaced. */
  readonly liveShare: number;
  /**
   * The current time in ms since 1970. The planner compares it with the tables' expiry times to find tables with many
   * expired entries.
   */
  readonly wallMs: number;
  readonly horizon: number;
  readonly databaseHorizons?: TombstonePurgeRule['databaseHorizons'];
  /**
   * Numbers of the tables that were produced by rewriting a table to remove its expired entries. The planner does not
   * rewrite them for that purpose again, because that would drop nothing more.
   */
  readonly tried: ReadonlySet<number>;
  /** Numbers of the tables that hold too little overwritten data to be worth rewriting (`table-shrink.ts`). */
  readonly lean: ReadonlySet<number>;
  readonly requested: FullCompactionRequest;
  /** Minimum total size of tombstones that triggers a full compaction while there is no bottom level yet. */
  readonly minReclaimBytes: number;
}

type WideMergeOptions = Pick<CompactionPlanOptions, 'tierRuns' | 'memtableBytes' | 'roomBytes'>;

export interface CompactionPlan {
  readonly why: 'tier' | 'bottom' | 'expired' | 'hollow' | 'covered';
  /** The sorted runs to merge, newest first. */
  readonly inputs: readonly SortedRun[];
  /**
   * Sorted runs that are newer than the inputs, newest first. The compaction does not rewrite them. It only looks up
   * keys in them, to omit overwritten records from its output.
   */
  readonly newer?: readonly SortedRun[];
  readonly range: KeyRange;
  readonly atBottom: boolean;
  readonly outputRank: number;
  /** Approximate number of bytes that this compaction step reads. It writes no more than that. */
  readonly bytes: number;
}

const NO_KEY = new Uint8Array(0);

/**
 * A full compaction merges the newer sorted runs into the oldest (bottom) run. It starts when the newer runs together
 * are this many times as large as the bottom run, unless merging frees little space. At a ratio of 3 the bottom run is
 * a quarter of the input, the same share as each run has in a default size-tiered merge of four runs. A lower value
 * increases write amplification.
 */
const FULL_SHARE = 3;

/** If at least this fraction of the data in tables is live, rewriting the tables would free almost no space. */
const MOSTLY_LIVE = 0.95;

/**
 * When the disk is full, a merge that will not free any space may use at most this fraction of the remaining disk
 * space.
 */
const SPARE_SHARE = 1 / 8;

/**
 * A bottom-level table is rewritten to reclaim space once this fraction of it lies in dropped key ranges. When a
 * cluster grows from 3 to 4 nodes, each node drops a quarter of its data. The threshold is below a quarter so that this
 * space is reclaimed.
 */
const MIN_DROPPED_SHARE = 1 / 6;

export function planCompaction(runs: readonly SortedRun[], options: CompactionPlanOptions): CompactionPlan | undefined {
  const bottom = runs.find(({ rank }) => rank === 0);
  const upper = runs.filter(({ rank }) => rank !== 0);
  const fullRuns = fullCompactionRuns(upper, bottom, options);
  const isTight = estimateRangeBytes(fullRuns, { from: NO_KEY }) * options.liveShare > options.roomBytes;
  // If a full compaction would not fit on the disk, first free space by rewriting single tables without their
  // overwritten records. A full compaction that cannot finish would use up space instead of freeing it.
  // The same rewrites free the sound tables while a damaged one blocks the full compaction.
  const isBlocked =
    fullRuns.length > 0 && !(fullRuns.every(isUndamaged) && (bottom === undefined || isUndamaged(bottom)));
  const lean = isBlocked ? lowGarbageUnlessRequested(runs, options) : options.lean;
  const covered = isTight || isBlocked ? planSingleTableCompaction(runs, { ...options, lean }) : undefined;
  if (covered !== undefined) return covered;
  if (fullRuns.length > 0) {
    const step = isBlocked ? undefined : planStep(fullRuns, bottom, options);
    if (step !== undefined) return step;
    // The full compaction cannot run, but size-tiered merges can still reduce the number of sorted runs.
  }
  // On a full disk, limit size-tiered merges to a small fraction of the free space. Some merges must still run, because
  // deletes may cause a tiny sorted run of tombstones to be flushed every second. The small fraction is enough to keep
  // those runs from piling up.
  const roomBytes = options.isDiskFull ? options.roomBytes * SPARE_SHARE : options.roomBytes;
  const tier = freesLittle(upper, options) ? undefined : planTier(upper, { ...options, roomBytes });
  return tier ?? planWideMerge(upper, { ...options, roomBytes }) ?? planSingleTable(bottom, options);
}

/**
 * Plans a merge to run beside the step `running`, among the runs that are newer than that step's inputs. A large merge
 * takes minutes or hours, and the runs flushed meanwhile would otherwise pile up until writes are throttled.
 */
export function planConcurrentMerge(
  runs: readonly SortedRun[],
  running: CompactionPlan,
  options: WideMergeOptions,
): CompactionPlan | undefined {
  const newestRank = running.inputs[0]?.rank;
  if (newestRank === undefined || (running.why !== 'tier' && running.why !== 'bottom')) return undefined;
  const mergedBytes = running.why === 'tier' ? running.bytes : bytesOf(runs.filter(({ rank }) => rank <= newestRank));
  // A merge of the same size would only delay the running one. The limit also bounds the number of concurrent merges.
  const roomBytes = Math.min(options.roomBytes, mergedBytes / 2);
  const newer = runs.filter(({ rank }) => rank > newestRank);
  return planWideMerge(newer, { ...options, roomBytes });
}

/** An operator's request rewrites each table that existed then, however little garbage it seems to have. */
function lowGarbageUnlessRequested(
  runs: readonly SortedRun[],
  { lean, requested }: CompactionPlanOptions,
): ReadonlySet<number> {
  if (requested.rewritesBelow === 0) return lean;
  const numbers = runs.flatMap(({ tables }) => tables.map(({ placed }) => placed.meta.number));
  return new Set(numbers.filter((number) => number >= requested.rewritesBelow));
}

/** Returns the upper sorted runs to merge into the bottom run, or none if no full compaction is due or in progress. */
function fullCompactionRuns(
  upper: readonly SortedRun[],
  bottom: SortedRun | undefined,
  options: CompactionPlanOptions,
): readonly SortedRun[] {
  if (upper.length === 0) return [];
  const tombstones = sum(upper, (meta) => meta.tombstones);
  // On a full disk, start a full compaction only if there are tombstones or enough overwritten data for it to free
  // space.
  if (options.isDiskFull) return tombstones > 0 || options.liveShare < MOSTLY_LIVE ? upper : [];
  const requested = nonBottomSortedRunsToCompact(upper, options.requested);
  // Detect a full compaction that has begun but not finished. Each step of a full compaction merges one key range, and
  // adds that range to the `holes` field of its input tables. So find the newest sorted run that has a table with
  // `holes`. That run and all older runs are being compacted.
  const begun = upper.findIndex((run) => run.tables.some(({ placed }) => placed.holes.length > 0));
  if (begun >= 0 && !options.expectsDrops) return upper.slice(Math.min(begun, upper.length - requested.length));
  if (requested.length > 0) return requested;
  if (bottom === undefined) {
    const isDue = upper.length >= (freesLittle(upper, options) ? wideMergeRuns(options) : options.tierRuns);
    return isDue || hasDroppableTombstones(upper, options) ? upper : [];
  }
  if (tombstones >= options.upperShare * sum([bottom], (meta) => meta.entries)) return upper;
  if (reclaimableBytes(upper, options) >= options.upperShare * sum([bottom], uncompressedTableBytes)) return upper;
  const hasOutgrownBottom = bytesOf(upper) >= Math.max(FULL_SHARE, options.upperShare) * bottom.bytes;
  // `liveShare` comes from the key counts, and so also reflects records that were replaced without being read.
  if (hasOutgrownBottom && (options.liveShare < MOSTLY_LIVE || !freesLittle(upper, options))) return upper;
  // The wide merge of the tier that includes the bottom run is a full compaction.
  const oldestTier = wideTiersOf([...upper, bottom], options).at(-1) as SortedRun[];
  return oldestTier.length >= wideMergeRuns(options) ? oldestTier.slice(0, -1) : [];
}

/** Whether tombstones that are old enough to be dropped make up a large fraction of the sorted runs. */
function hasDroppableTombstones(upper: readonly SortedRun[], options: CompactionPlanOptions): boolean {
  const share = (meta: TableMeta): number => (meta.highStamp <= options.horizon ? meta.tombstones / meta.entries : 0);
  // Estimate a tombstone's size as its key plus a minimal record. The table's average entry size would be too high an
  // estimate if the table also holds large values.
  const tombstoneBytes = (meta: TableMeta): number => meta.keyBytes + meta.entries * RECORD_HEADER_BYTES;
  const bytes = sum(upper, (meta) => share(meta) * tombstoneBytes(meta));
  return bytes >= Math.max(options.minReclaimBytes, options.upperShare * sum(upper, uncompressedTableBytes));
}

/** Whether merging the upper runs would free too little space to be worth more than wide merges. */
function freesLittle(upper: readonly SortedRun[], options: CompactionPlanOptions): boolean {
  const values = sum(upper, (meta) => meta.entries - meta.tombstones);
  if (options.isDiskFull || values < MOSTLY_LIVE * sum(upper, (meta) => meta.entries)) return false;
  return reclaimableBytes(upper, options) < options.upperShare * sum(upper, uncompressedTableBytes);
}

/** Estimates the uncompressed bytes that merging the runs into the bottom run would free. */
function reclaimableBytes(upper: readonly SortedRun[], options: CompactionPlanOptions): number {
  return (
    Math.min(options.replacedBytes, sum(upper, uncompressedTableBytes)) +
    sum(upper, (meta) => expiredBytes(meta, options))
  );
}

/**
 * Plans one step of a full compaction, which merges the upper sorted runs into the bottom run one key range at a time.
 * The step normally takes the lowest range that is not merged yet. If its output would not fit on the disk, the step
 * takes the first range whose output does, to free space for the other ranges.
 */
function planStep(
  fullRuns: readonly SortedRun[],
  bottom: SortedRun | undefined,
  options: CompactionPlanOptions,
): CompactionPlan | undefined {
  const tables = bottom?.tables ?? [];
  const roomBytes = options.roomBytes / options.liveShare;
  // Plan no step if the tables hold little garbage and the disk has no space for a second copy of the upper sorted
  // runs. An upper table is deleted only once it is fully merged, and until then its live data is stored twice.
  if (options.liveShare >= MOSTLY_LIVE && estimateRangeBytes(fullRuns, { from: NO_KEY }) > roomBytes) return undefined;
  const maxBytes = Math.min(options.stepBytes, roomBytes);
  let slice = nextCompactionKeyRange(fullRuns, tables, NO_KEY, maxBytes);
  while (slice !== undefined && slice.bytes > roomBytes) {
    slice =
      slice.range.to === undefined ? undefined : nextCompactionKeyRange(fullRuns, tables, slice.range.to, maxBytes);
  }
  if (slice === undefined) return undefined;
  const { range } = slice;
  const inputs = [
    ...fullRuns,
    { rank: 0, tables: slice.tables, bytes: sumTableMeta(slice.tables, (meta) => meta.fileBytes) },
  ];
  return {
    why: 'bottom',
    inputs: inputs.map((run) => within(run, range)).filter(({ tables }) => tables.length > 0),
    range,
    atBottom: true,
    outputRank: 0,
    bytes: slice.bytes,
  };
}

/** Plans a merge of the newest group of at least `tierRuns` adjacent runs in the same size tier. */
function planTier(upper: readonly SortedRun[], options: CompactionPlanOptions): CompactionPlan | undefined {
  for (let at = 0; at + options.tierRuns <= upper.length; at += 1) {
    const tier = tierOf(upper[at] as SortedRun, options);
    let end = at;
    while (
      end < upper.length &&
      tierOf(upper[end] as SortedRun, options) === tier &&
      isUndamaged(upper[end] as SortedRun)
    )
      end += 1;
    const inputs = upper.slice(at, end);
    if (inputs.length >= options.tierRuns && bytesOf(inputs) <= options.roomBytes) return mergeOf(inputs);
  }
  return undefined;
}

/** Plans a merge of the newest tier that has enough runs for a wide merge, not counting those behind a damaged one. */
function planWideMerge(upper: readonly SortedRun[], options: WideMergeOptions): CompactionPlan | undefined {
  for (const tier of wideTiersOf(upper, options)) {
    const damaged = tier.findIndex((run) => !isUndamaged(run));
    const inputs = damaged < 0 ? tier : tier.slice(0, damaged);
    if (inputs.length >= wideMergeRuns(options) && bytesOf(inputs) <= options.roomBytes) return mergeOf(inputs);
  }
  return undefined;
}

function mergeOf(inputs: readonly SortedRun[]): CompactionPlan {
  const outputRank = (inputs[0] as SortedRun).rank;
  return { why: 'tier', inputs, range: { from: NO_KEY }, atBottom: false, outputRank, bytes: bytesOf(inputs) };
}

function planSingleTable(bottom: SortedRun | undefined, options: CompactionPlanOptions): CompactionPlan | undefined {
  const plan = planExpired(bottom, options) ?? planRequested(bottom, options);
  return plan ?? (options.expectsDrops ? undefined : planHoleRemoval(bottom, options));
}

function planRequested(bottom: SortedRun | undefined, options: CompactionPlanOptions): CompactionPlan | undefined {
  for (const live of bottomRunTablesToCompact(bottom === undefined ? [] : [bottom], options.requested, options)) {
    const bytes = estimateLiveBytes(live);
    if (live.placed.damaged.length === 0 && bytes <= options.roomBytes) return rewriteOf(live, 'expired', bytes);
  }
  return undefined;
}

function rewriteOf(live: LiveTable, why: CompactionPlan['why'], bytes: number): CompactionPlan {
  const run: SortedRun = { rank: 0, tables: [live], bytes: live.placed.meta.fileBytes };
  return { why, inputs: [run], range: { from: NO_KEY }, atBottom: true, outputRank: 0, bytes };
}

function planHoleRemoval(
  bottom: SortedRun | undefined,
  { roomBytes }: CompactionPlanOptions,
): CompactionPlan | undefined {
  for (const live of bottom?.tables ?? []) {
    const { meta, damaged, holes } = live.placed;
    if (holes.length === 0 || damaged.length > 0) continue;
    const bytes = estimateLiveBytes(live);
    if (bytes > meta.fileBytes * (1 - MIN_DROPPED_SHARE) || bytes > roomBytes) continue;
    return rewriteOf(live, 'hollow', bytes);
  }
  return undefined;
}

/**
 * Plans the rewrite of a bottom-level table in which at least half of the entries have expired, or a quarter are
 * tombstones that are now old enough to drop. Otherwise these entries would stay until a full compaction rewrites the
 * table.
 */
function planExpired(bottom: SortedRun | undefined, options: CompactionPlanOptions): CompactionPlan | undefined {
  for (const live of bottom?.tables ?? []) {
    const { meta, damaged } = live.placed;
    const expired = meta.expiring > 0 && meta.expiring * 2 >= meta.entries && meta.highExpiryMs <= options.wallMs;
    const { horizon } = purgeRuleOfBucket(options, readBucketFromKeyPrefix(meta.firstKey, 0));
    const mayGo = meta.highStamp <= horizon && !options.tried.has(meta.number);
    const hasManyTombstones = meta.tombstones * 4 >= meta.entries && meta.fileBytes <= options.roomBytes;
    if (!(expired || hasManyTombstones) || !mayGo || damaged.length > 0) continue;
    return rewriteOf(live, 'expired', meta.fileBytes);
  }
  return undefined;
}

function tierOf(run: SortedRun, { memtableBytes, tierRuns }: CompactionPlanOptions): number {
  return Math.max(0, Math.floor(Math.log(Math.max(run.bytes, 1) / memtableBytes) / Math.log(tierRuns) + 0.5));
}

/** Returns the run reduced to the tables that overlap the range. */
function within(run: SortedRun, range: KeyRange): SortedRun {
  const tables = run.tables.filter(({ placed: { meta, holes } }) => {
    return (
      overlapsKeyInterval(range, meta.firstKey, meta.lastKey) && !coversKeyInterval(holes, meta.firstKey, meta.lastKey)
    );
  });
  return { ...run, tables };
}

function isUndamaged(run: SortedRun): boolean {
  return run.tables.every(({ placed }) => placed.damaged.length === 0);
}

/**
 * Estimates the size of the expired entries in a table. The estimate is 0 until the table's earliest expiry time has
 * passed. From then on, it assumes that every entry with an expiry time has expired.
 */
function expiredBytes(meta: TableMeta, { wallMs }: CompactionPlanOptions): number {
  const mayHave = meta.expiring > 0 && meta.lowExpiryMs <= wallMs;
  return mayHave ? (uncompressedTableBytes(meta) * meta.expiring) / meta.entries : 0;
}

function bytesOf(runs: readonly SortedRun[]): number {
  return runs.reduce((bytes, run) => bytes + run.bytes, 0);
}

function sum(runs: readonly SortedRun[], of: (meta: TableMeta) => number): number {
  return runs.reduce((total, { tables }) => total + sumTableMeta(tables, of), 0);
}
