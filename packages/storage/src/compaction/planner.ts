/**
 * Plans the next compaction: a pure choice from the runs that live.
 *
 * Above the bottom runs are tiered: neighbours of like size become one. The bottom is leveled: one run, cut into tables, and
 * the runs above are merged into it when together they have a share of its size. That goes on slice by slice of the key
 * space, one step each, so that a step is short and needs little room: what a step moved down is a hole in the tables that
 * it came from, and the holes say where the next step goes on. So a sweep survives a restart without being noted anywhere.
 *
 * A dropped range is a hole, too. Above the bottom it begins a sweep, and at the bottom its table is rewritten alone.
 *
 * Where a sweep has no room to come to its end, single tables shrink first (`covered.ts`).
 *
 * Invariant: the inputs of a step are neighbours in age. Newer runs stay above the output, older ones below.
 */
import { WINNER_BYTES } from '@torc/base/record/codec';
import type { KeyRange } from '../key.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { coversAll, meets } from '../version/key-ranges.ts';
import { sumOf, type LiveTable, type Run } from '../version/version.ts';
import { rawBytes } from './replaced.ts';
import { planCovered } from './covered.ts';
import { nextSlice } from './slice.ts';
import { bytesOutsideHoles, bytesWithin } from './spread.ts';
import { requestedBottomTables, requestedRuns, type SweepRequest } from './sweep-request.ts';

export interface PlanOptions {
  readonly tierRuns: number;
  readonly upperShare: number;
  /** The size of a fresh run, and so of the lowest tier. */
  readonly memtableBytes: number;
  /** A step at the bottom takes tables of about this much together. */
  readonly stepBytes: number;
  /** Bring down whatever can make room, at once. */
  readonly wantsRoom: boolean;
  /** More ranges are about to be dropped, so no table is rewritten for its holes now. */
  readonly expectsDrops: boolean;
  /** The bytes that a step may write: it is chosen so that it fits. */
  readonly roomBytes: number;
  /** Of keys and records in tables, about, that newer ones replace. */
  readonly replacedBytes: number;
  /** Of the values in tables, the share that is neither deleted nor replaced. */
  readonly liveShare: number;
  /** The forget rule (`forget-rule.ts`): tables whose entries have all but expired are rewritten, where that may go. */
  readonly wallMs: number;
  readonly horizon: number;
  /** Tables that such a step wrote: what it left in them does not go the next time either. */
  readonly tried: ReadonlySet<number>;
  /** Tables in which newer records cover little (`covered.ts`). */
  readonly lean: ReadonlySet<number>;
  readonly requested: SweepRequest;
  /** Tombstones alone begin the first sweep only from this size on. */
  readonly minReclaimBytes: number;
}

export interface CompactionPlan {
  readonly why: 'tier' | 'bottom' | 'expired' | 'hollow' | 'covered';
  /** Newest first. */
  readonly inputs: readonly Run[];
  /** Newest first: what these have a whole record of is left out. They stay as they are. */
  readonly newer?: readonly Run[];
  readonly range: KeyRange;
  readonly atBottom: boolean;
  readonly outputRank: number;
  /** The bytes that it reads, about; it writes no more. */
  readonly bytes: number;
}

const NO_KEY = new Uint8Array(0);

/**
 * Runs above the bottom are merged into it for their size alone when they have this many times its size: with the usual `tierRuns` it is one
 * of four neighbours then, as in any tier. Sooner, and each byte is written again more often.
 */
const FULL_SHARE = 3;

/**
 * Merging that frees little waits for so many times `tierRuns`: a wider merge costs a key no more, and its next one
 * comes later. Writers are slowed from 16 runs on (`pressure.ts`).
 */
const FEW_TIERS = 3;

/** To rewrite tables of which more than this share is live makes next to no room. */
const MOSTLY_LIVE = 0.95;

/** So much of the room on a full disk may be lent to what makes none. */
const SPARE_SHARE = 1 / 8;

/** A table of the bottom is rewritten when so much of it lies in holes: a fourth node takes a quarter from each of three. */
const HOLLOW_SHARE = 1 / 6;

export function planCompaction(runs: readonly Run[], options: PlanOptions): CompactionPlan | undefined {
  const bottom = runs.find(({ rank }) => rank === 0);
  const upper = runs.filter(({ rank }) => rank !== 0);
  let sweep = sweepSet(upper, bottom, options);
  const isSound = (run: Run): boolean => run.tables.every(({ placed }) => placed.damaged.length === 0);
  const isTight = bytesWithin(sweep, { from: NO_KEY }) * options.liveShare > options.roomBytes;
  // A sweep that may not come to its end would take the room that it is meant to make.
  const covered = isTight ? planCovered(runs, options) : undefined;
  if (covered !== undefined) return covered;
  if (sweep.length > 0 && sweep.every(isSound) && (bottom === undefined || isSound(bottom))) {
    const step = planStep(sweep, bottom, options);
    if (step !== undefined) return step;
    // Where no sweep has room the runs become fewer all the same.
    sweep = [];
  }
  if (sweep.length === 0 && mayWait(runs, upper, options)) return planAlone(bottom, options);
  const others = upper.filter((run) => !sweep.includes(run));
  // On a full disk each second may bring a run with a few deletes: those become one in next to no room.
  const roomBytes = options.wantsRoom ? options.roomBytes * SPARE_SHARE : options.roomBytes;
  return planTier(others, { ...options, roomBytes }, isSound) ?? planAlone(bottom, options);
}

/** The runs that are, or should now be, merged into the bottom; none, if it is not time. */
function sweepSet(upper: readonly Run[], bottom: Run | undefined, options: PlanOptions): readonly Run[] {
  if (upper.length === 0) return [];
  const tombstones = sum(upper, (meta) => meta.tombstones);
  // On a full disk only what makes room is done.
  if (options.wantsRoom) return tombstones > 0 || options.liveShare < MOSTLY_LIVE ? upper : [];
  const requested = requestedRuns(upper, options.requested);
  // A run with holes of a sweep that began belongs to it, with everything older.
  const begun = upper.findIndex((run) => run.tables.some(({ placed }) => placed.holes.length > 0));
  if (begun >= 0 && !options.expectsDrops) return upper.slice(Math.min(begun, upper.length - requested.length));
  if (requested.length > 0) return requested;
  if (bottom === undefined) {
    const isDue = upper.length >= options.tierRuns && !mayWait(upper, upper, options);
    return isDue || hasDroppableTombstones(upper, options) ? upper : [];
  }
  const entries = sum([bottom], (meta) => meta.entries);
  if (
    tombstones >= options.upperShare * entries ||
    bytesOf(upper) >= Math.max(FULL_SHARE, options.upperShare) * bottom.bytes
  ) {
    return upper;
  }
  return goneBytes(upper, options) >= options.upperShare * sum([bottom], rawBytes) ? upper : [];
}

/** Whether tombstones that the horizon has passed are a large share of the runs. */
function hasDroppableTombstones(upper: readonly Run[], options: PlanOptions): boolean {
  const share = (meta: TableMeta): number => (meta.highStamp <= options.horizon ? meta.tombstones / meta.entries : 0);
  // A tombstone is taken for no more than its key and the smallest record, since the values beside it may be large.
  const tombstoneBytes = (meta: TableMeta): number => meta.keyBytes + meta.entries * WINNER_BYTES;
  const bytes = sum(upper, (meta) => share(meta) * tombstoneBytes(meta));
  return bytes >= Math.max(options.minReclaimBytes, options.upperShare * sum(upper, rawBytes));
}

function mayWait(runs: readonly Run[], upper: readonly Run[], options: PlanOptions): boolean {
  if (runs.length >= FEW_TIERS * options.tierRuns || options.wantsRoom || sum(upper, (meta) => meta.tombstones) > 0)
    return false;
  return goneBytes(upper, options) < options.upperShare * sum(upper, rawBytes);
}

/** Of keys and records: what merging the runs downwards frees. */
function goneBytes(upper: readonly Run[], options: PlanOptions): number {
  return Math.min(options.replacedBytes, sum(upper, rawBytes)) + sum(upper, (meta) => expiredBytes(meta, options));
}

/**
 * One step of a sweep: the slice with the lowest key that is still above. Where the disk has no room for it, the first that fits: what
 * that frees makes room for the others.
 */
function planStep(sweep: readonly Run[], bottom: Run | undefined, options: PlanOptions): CompactionPlan | undefined {
  const tables = bottom?.tables ?? [];
  const roomBytes = options.roomBytes / options.liveShare;
  // A table from above goes only when all of it has been moved down. Until then what is live in it takes its room twice.
  if (options.liveShare >= MOSTLY_LIVE && bytesWithin(sweep, { from: NO_KEY }) > roomBytes) return undefined;
  const mostBytes = Math.min(options.stepBytes, roomBytes);
  let slice = nextSlice(sweep, tables, NO_KEY, mostBytes);
  while (slice !== undefined && slice.bytes > roomBytes) {
    slice = slice.range.to === undefined ? undefined : nextSlice(sweep, tables, slice.range.to, mostBytes);
  }
  if (slice === undefined) return undefined;
  const { range } = slice;
  const inputs = [...sweep, { rank: 0, tables: slice.tables, bytes: sumOf(slice.tables, (meta) => meta.fileBytes) }];
  return {
    why: 'bottom',
    inputs: inputs.map((run) => within(run, range)).filter(hasTables),
    range,
    atBottom: true,
    outputRank: 0,
    bytes: slice.bytes,
  };
}

/** Neighbouring runs of one tier, the newest that are enough. */
function planTier(
  upper: readonly Run[],
  options: PlanOptions,
  isSound: (run: Run) => boolean,
): CompactionPlan | undefined {
  for (let at = 0; at + options.tierRuns <= upper.length; at += 1) {
    const tier = tierOf(upper[at] as Run, options);
    let end = at;
    while (end < upper.length && tierOf(upper[end] as Run, options) === tier && isSound(upper[end] as Run)) end += 1;
    const inputs = upper.slice(at, end);
    const bytes = bytesOf(inputs);
    if (inputs.length < options.tierRuns || bytes > options.roomBytes) continue;
    const outputRank = (inputs[0] as Run).rank;
    return { why: 'tier', inputs, range: { from: NO_KEY }, atBottom: false, outputRank, bytes };
  }
  return undefined;
}

function planAlone(bottom: Run | undefined, options: PlanOptions): CompactionPlan | undefined {
  const plan = planExpired(bottom, options) ?? planRequested(bottom, options);
  return plan ?? (options.expectsDrops ? undefined : planHollow(bottom, options));
}

function planRequested(bottom: Run | undefined, options: PlanOptions): CompactionPlan | undefined {
  for (const live of requestedBottomTables(bottom === undefined ? [] : [bottom], options.requested, options)) {
    const bytes = bytesOutsideHoles(live);
    if (live.placed.damaged.length === 0 && bytes <= options.roomBytes) return rewriteOf(live, 'expired', bytes);
  }
  return undefined;
}

function rewriteOf(live: LiveTable, why: CompactionPlan['why'], bytes: number): CompactionPlan {
  const run: Run = { rank: 0, tables: [live], bytes: live.placed.meta.fileBytes };
  return { why, inputs: [run], range: { from: NO_KEY }, atBottom: true, outputRank: 0, bytes };
}

function planHollow(bottom: Run | undefined, { roomBytes }: PlanOptions): CompactionPlan | undefined {
  for (const live of bottom?.tables ?? []) {
    const { meta, damaged, holes } = live.placed;
    if (holes.length === 0 || damaged.length > 0) continue;
    const bytes = bytesOutsideHoles(live);
    if (bytes > meta.fileBytes * (1 - HOLLOW_SHARE) || bytes > roomBytes) continue;
    return rewriteOf(live, 'hollow', bytes);
  }
  return undefined;
}

/**
 * A table of the bottom in which half or more has expired, or a quarter are tombstones that the horizon has passed since
 * they came there: nothing from above would bring it down soon.
 */
function planExpired(bottom: Run | undefined, options: PlanOptions): CompactionPlan | undefined {
  for (const live of bottom?.tables ?? []) {
    const { meta, damaged } = live.placed;
    const expired = meta.expiring > 0 && meta.expiring * 2 >= meta.entries && meta.highExpiryMs <= options.wallMs;
    const mayGo = meta.highStamp <= options.horizon && !options.tried.has(meta.number);
    const isBuried = meta.tombstones * 4 >= meta.entries && meta.fileBytes <= options.roomBytes;
    if (!(expired || isBuried) || !mayGo || damaged.length > 0) continue;
    return rewriteOf(live, 'expired', meta.fileBytes);
  }
  return undefined;
}

function tierOf(run: Run, { memtableBytes, tierRuns }: PlanOptions): number {
  return Math.max(0, Math.floor(Math.log(Math.max(run.bytes, 1) / memtableBytes) / Math.log(tierRuns) + 0.5));
}

/** The run with only those tables that have something in the range. */
function within(run: Run, range: KeyRange): Run {
  const tables = run.tables.filter(({ placed: { meta, holes } }) => {
    return meets(range, meta.firstKey, meta.lastKey) && !coversAll(holes, meta.firstKey, meta.lastKey);
  });
  return { ...run, tables };
}

function hasTables(run: Run): boolean {
  return run.tables.length > 0;
}

/** The bytes of entries that may have expired: some have. */
function expiredBytes(meta: TableMeta, { wallMs }: PlanOptions): number {
  const mayHave = meta.expiring > 0 && meta.lowExpiryMs <= wallMs;
  return mayHave ? (rawBytes(meta) * meta.expiring) / meta.entries : 0;
}

function bytesOf(runs: readonly Run[]): number {
  return runs.reduce((bytes, run) => bytes + run.bytes, 0);
}

function sum(runs: readonly Run[], of: (meta: TableMeta) => number): number {
  return runs.reduce((total, { tables }) => total + sumOf(tables, of), 0);
}
