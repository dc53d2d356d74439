/**
 * Runs compactions one step at a time. For each step, the compactor chooses the input tables, has worker threads
 * merge them, records the result in the manifest, and then deletes the inputs. While a large merge runs, its step
 * also merges the runs that are flushed in the meantime.
 *
 * Compaction steps, dropping a key range and marking a block as damaged all modify the same manifest entries, so
 * `exclusively` serializes them.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import type { PendingKeyCountChange } from '../compaction/key-count-changes.ts';
import { mergePartsOf } from '../compaction/merge-parts.ts';
import { LowGarbageTables } from '../compaction/table-shrink.ts';
import { raiseStamp, type TombstonePurgeRule } from '../compaction/purge-rule.ts';
import { OverwrittenBytesEstimator, uncompressedTableBytes } from '../compaction/overwritten-bytes.ts';
import { estimateLiveBytes } from '../compaction/range-size.ts';
import { planCompaction, planConcurrentMerge, type CompactionPlan } from '../compaction/planner.ts';
import { tierBacklogOf } from '../compaction/wide-tiers.ts';
import { toJobInputTable, type CompactJob } from '../jobs/job-codec.ts';
import type { KeyRange } from '../key.ts';
import type { ManifestTable, VersionEdit } from '../manifest/edit.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { isRangeMarkedDamagedOrIgnored, unionWithRange, coversKeyInterval } from '../version/key-ranges.ts';
import { tableNumbers } from '../sstable/names.ts';
import { type LiveTable, type SortedRun, sumTableMeta } from '../version/version.ts';
import type { Flusher } from './flusher.ts';
import { compactionRateLimit } from './job-rate-limits.ts';
import { MergeJobs } from './merge-jobs.ts';
import { PendingFullCompaction, type FullCompactionOutcome } from './pending-full-compaction.ts';
import { freeDiskBytes, minGarbageBytesToReclaim, CompactionSpaceBudget, targetTableBytes } from './space-budget.ts';
import { isStorageFailure, tableSettingsOf, type BackgroundContext } from './background-context.ts';

const RETRY_MS = 1000;

/**
 * Key ranges that are dropped within `withinMs` of each other are cleaned up by a single compaction, provided that the
 * free disk space exceeds `freeShare` of the total table size.
 */
const DROPS = { withinMs: 10_000, freeShare: 1 / 4 };

/** Approximate input size of one compaction step into the bottom level, as a multiple of the target table size. */
const STEP_TABLES = 2;

/**
 * Lower bound on the estimated fraction of table data that is live (neither deleted nor overwritten). It guards against
 * an estimate that is too low.
 */
const MIN_LIVE_SHARE = 0.2;

const BRANCHES = {
  tier: 'compacted-a-tier',
  bottom: 'compacted-into-the-bottom',
  expired: 'compacted-into-the-bottom',
  hollow: 'table-shrunk',
  covered: 'table-shrunk',
} as const;

interface StepConditions {
  readonly rule: TombstonePurgeRule;
  readonly tableBytes: number;
  /** Free disk space when the step was planned. */
  readonly free: number;
  /** Disk space for the output of the merges that are already running. */
  readonly reservedBytes: number;
}

export class Compactor {
  readonly #context: BackgroundContext;
  readonly #flusher: Pick<Flusher, 'writeBytesPerSecond'>;
  #running: Promise<void> | undefined;
  #exclusiveQueue: Promise<unknown> = Promise.resolve();
  /** The `exclusively` calls whose work has not started. */
  readonly #waiting = new Set<{ readonly isUrgent: () => boolean }>();
  readonly jobs: MergeJobs;
  #retry: Timer | undefined;
  /**
   * While this timer is pending, the compaction that cleans up after dropped key ranges is postponed, because more
   * ranges are expected to be dropped soon.
   */
  #dropTimer: Timer | undefined;
  /** Set while space is about to run out. Compaction then has no rate limit. */
  isUrgent = false;
  /** Set while so little space is left that compaction may take nearly all of it. */
  usesLastSpace = false;
  #isDiskFull = false;
  readonly #spaceBudget: CompactionSpaceBudget;
  /**
   * Numbers of the tables that were written by a compaction to remove expired entries. They are not compacted for that
   * reason again until the next restart.
   */
  readonly #rewrittenForExpiry = new Set<number>();
  readonly #lowGarbage = new LowGarbageTables();
  readonly #requested = new PendingFullCompaction();
  /** The kind of the last planned step, or undefined if there was nothing to do. */
  #lastPlanKind: CompactionPlan['why'] | undefined;
  /** Callbacks of the running merges that wait for new runs. */
  readonly #wakeListeners = new Set<() => void>();
  /** The last result of `tierBacklog`, which is needed for every log batch. */
  #backlog: { readonly runs: readonly SortedRun[]; readonly merges: number } | undefined;
  readonly replaced: OverwrittenBytesEstimator = new OverwrittenBytesEstimator();
  /** For each bucket, a stamp that no version exceeds that was purged since the engine was opened. */
  readonly purgedStamps: Map<number, number> = new Map();
  bytesIn = 0;
  bytesOut = 0;
  steps = 0;

  constructor(context: BackgroundContext, flusher: Pick<Flusher, 'writeBytesPerSecond'>) {
    this.#flusher = flusher;
    this.#context = context;
    this.jobs = new MergeJobs(context);
    this.#spaceBudget = new CompactionSpaceBudget(context.clock);
    this.replaced.begin(context.versionSet.current.runs, this.#liveValues());
  }

  /** Compacts until no more steps are needed or possible. */
  wake(): Promise<void> {
    for (const listener of this.#wakeListeners) listener();
    this.#running ??= Promise.resolve()
      .then(() => this.#compactAll())
      .finally(() => {
        this.#running = undefined;
      });
    return this.#running;
  }

  /**
   * Runs a full compaction, which merges all current sorted runs into the bottom (oldest) run. `liveShare` is the
   * measured fraction of their bytes that is live, used to decide whether a step fits on the disk. With
   * `rewritesBottom`, bottom tables that no other run overlaps are also rewritten.
   */
  compactFully(options: {
    readonly liveShare?: number;
    readonly rewritesBottom?: boolean;
  }): Promise<FullCompactionOutcome> {
    const { liveShare = 1, rewritesBottom = false } = options;
    const { versionSet, control, isClosed, inBackground } = this.#context;
    if (isClosed()) return Promise.resolve('failed');
    const maxRank = versionSet.current.runs[0]?.rank ?? 0;
    const outcome = this.#requested.add({ maxRank, rewritesBelow: rewritesBottom ? control.nextTable : 0 }, liveShare);
    // A compaction loop that is just about to exit does not see this request. So when the loop ends, start it again if
    // the request is still pending.
    inBackground(this.wake().then(() => (this.#requested.isPending ? this.wake() : undefined)));
    return outcome;
  }

  /** Approximate size of the tables that the requested full compaction still has to rewrite. */
  get requestedBytes(): number {
    return this.#requested.remainingBytes;
  }

  /** The sorted runs in the fullest tier, as a multiple of the runs that one merge takes. */
  get tierBacklog(): number {
    const { runs } = this.#context.versionSet.current;
    if (this.#backlog?.runs !== runs) this.#backlog = { runs, merges: tierBacklogOf(runs, this.#context.options) };
    return this.#backlog.merges;
  }

  /** Runs a job under the compaction rate limit. */
  paced<R>(run: () => Promise<R>): Promise<R> {
    return this.#context.control.rates.pace('compaction', (share) => this.#setRate(share), run);
  }

  get isCompactingFully(): boolean {
    return this.#running !== undefined && (this.#lastPlanKind === 'bottom' || this.#lastPlanKind === 'covered');
  }

  /** Sets whether the disk is full. While it is, only compactions that free space run. The others resume afterwards. */
  setDiskFull(wanted: boolean): void {
    this.#isDiskFull = wanted;
    if (!wanted) this.#context.inBackground(this.wake());
  }

  /** Whether the disk has so much free space that dropped key ranges need not be reclaimed at once. */
  get hasSpareSpace(): boolean {
    const { disk, versionSet } = this.#context;
    return !this.#isDiskFull && freeDiskBytes(disk) > DROPS.freeShare * versionSet.liveBytes;
  }

  /**
   * Postpones the compaction of dropped key ranges because more drops may follow. Otherwise each drop would start a new
   * full compaction, and the same tables would be rewritten repeatedly while replicas move between nodes.
   */
  expectDrops(): void {
    const { clock, isClosed } = this.#context;
    this.#dropTimer?.cancel();
    if (isClosed()) return;
    this.#dropTimer = clock.setTimer(DROPS.withinMs, () => {
      this.#dropTimer = undefined;
      this.#context.inBackground(this.wake());
    });
  }

  /** Whether exclusive work must not be paced: merges are behind, space is short, or another operation is waiting. */
  get isNeeded(): boolean {
    // After every flush, the compaction loop waits for its turn, even if it has nothing to merge.
    const isAwaited = this.#waiting.size > (this.#running === undefined ? 0 : 1) || this.#requested.isPending;
    return isAwaited || this.tierBacklog > 1 || this.isUrgent || this.#isDiskFull || this.#context.isClosed();
  }

  /**
   * Runs `work` with no compaction step or other exclusive work in progress. While `isUrgent` returns true, the step
   * that it waits for does not yield to clients.
   */
  exclusively<T>(work: () => Promise<T>, isUrgent: () => boolean = () => true): Promise<T> {
    const waiter = { isUrgent };
    this.#waiting.add(waiter);
    const done = this.#exclusiveQueue.then(() => {
      this.#waiting.delete(waiter);
      return work();
    });
    this.#exclusiveQueue = Promise.allSettled([done]);
    return done;
  }

  async #compactAll(): Promise<void> {
    const { isClosed } = this.#context;
    while (!isClosed()) {
      try {
        if (!(await this.exclusively(() => this.#step()))) return;
      } catch (error) {
        if (isClosed()) return;
        if (!isStorageFailure(error)) throw error;
        if (error instanceof DamageError && (await this.markDamage(error))) continue;
        this.#retryLater(error);
        return;
      }
    }
  }

  /**
   * Reports a failed merge, and schedules a retry. If the merge ran out of space, the retry will be smaller. The engine
   * does not enter its disk-full state, because smaller client writes may still fit.
   */
  #retryLater(error: Error): void {
    const { clock, probe } = this.#context;
    this.#context.failed(error);
    probe.reached('compaction-failed');
    if (!(error instanceof DiskError && error.code === 'full')) this.#requested.end('failed');
    this.#retry?.cancel();
    this.#retry = clock.setTimer(RETRY_MS, () => this.#context.inBackground(this.wake()));
  }

  /** Cancels the timers and fails any pending request for a full compaction. */
  stop(): void {
    this.#retry?.cancel();
    this.#dropTimer?.cancel();
    this.#requested.end('failed');
  }

  /** Resolves when the running compaction, and any work queued with `exclusively`, has finished. */
  async settle(): Promise<void> {
    await this.#running;
    await this.#exclusiveQueue;
  }

  async #step(): Promise<boolean> {
    const { versionSet, options, isClosed } = this.#context;
    if (isClosed()) return false;
    const rule = await this.#context.purgeRule();
    if (isClosed()) return false;
    const version = versionSet.current;
    const free = freeDiskBytes(this.#context.disk);
    const tableBytes = targetTableBytes(free, versionSet.liveBytes, options.tableBytes);
    const liveShare = this.#liveShare(version.runs);
    const plan = planCompaction(version.runs, {
      ...options,
      stepBytes: STEP_TABLES * tableBytes,
      isDiskFull: this.#isDiskFull,
      expectsDrops: this.#dropTimer !== undefined && this.hasSpareSpace,
      roomBytes: this.#roomBytes(free, 0),
      replacedBytes: this.replaced.bytes,
      liveShare,
      ...rule,
      tried: this.#rewrittenForExpiry,
      requested: this.#requested.request,
      minReclaimBytes: minGarbageBytesToReclaim(options),
      // `lean` lists the tables that have too little garbage to be worth rewriting. The garbage threshold is lower when
      // the disk is full. It is also lower if the previous step rewrote a table to free space (plan kind `covered`), so
      // that other tables with as much garbage get rewritten too.
      lean: this.#lowGarbage.at(liveShare, this.#isDiskFull || this.#lastPlanKind === 'covered', version.runs),
    });
    this.#lastPlanKind = plan?.why;
    this.#requested.onPlanned(plan, version.runs, rule);
    if (plan === undefined) return false;
    await this.#runWithConcurrentMerges(plan, { rule, tableBytes, free, reservedBytes: 0 });
    return true;
  }

  /**
   * Runs a plan, and meanwhile the merges of newer runs that become due. They share no table with it.
   * Returns or throws only when all have ended, so that exclusive work overlaps none.
   */
  async #runWithConcurrentMerges(plan: CompactionPlan, step: StepConditions): Promise<void> {
    const { isClosed } = this.#context;
    const state = { isRunning: true, resume: (): void => {} };
    const resume = (): void => state.resume();
    const merge = this.#runPinned(plan, step);
    void Promise.allSettled([merge]).then(() => {
      state.isRunning = false;
      resume();
    });
    this.#wakeListeners.add(resume);
    try {
      while (state.isRunning && !isClosed()) {
        const next = this.#planBeside(plan, step);
        if (next !== undefined && (await this.#tryConcurrentMerge(next.plan, next.step))) continue;
        // The running merge may have ended during a failed attempt, and would then not call `resume` again.
        if (!state.isRunning) break;
        await new Promise<void>((resolve) => {
          state.resume = resolve;
        });
      }
    } finally {
      this.#wakeListeners.delete(resume);
      await merge;
    }
  }

  /** Returns false if the merge failed and will be retried. Throws on damage, since marking it is exclusive work. */
  async #tryConcurrentMerge(plan: CompactionPlan, step: StepConditions): Promise<boolean> {
    const { probe, isClosed } = this.#context;
    probe.reached('merged-concurrently');
    try {
      await this.#runWithConcurrentMerges(plan, step);
      return true;
    } catch (error) {
      if (isClosed() || !isStorageFailure(error) || error instanceof DamageError) throw error;
      this.#retryLater(error);
      return false;
    }
  }

  #planBeside(
    running: CompactionPlan,
    step: StepConditions,
  ): { readonly plan: CompactionPlan; readonly step: StepConditions } | undefined {
    if (this.tierBacklog < 1 || this.#isDiskFull) return undefined;
    const { versionSet, options, disk } = this.#context;
    const { runs } = versionSet.current;
    const free = freeDiskBytes(disk);
    const reservedBytes = step.reservedBytes + running.bytes;
    const roomBytes = this.#roomBytes(free, reservedBytes);
    const plan = planConcurrentMerge(runs, running, { ...options, roomBytes });
    if (plan === undefined) return undefined;
    this.#requested.onPlanned(plan, runs, step.rule);
    return { plan, step: { ...step, free, reservedBytes } };
  }

  async #runPinned(plan: CompactionPlan, { rule, tableBytes, free }: StepConditions): Promise<void> {
    const version = this.#context.versionSet.current;
    version.pin();
    try {
      await this.#run(plan, rule, tableBytes);
      this.#spaceBudget.onSuccess();
    } catch (error) {
      if (error instanceof DiskError && error.code === 'full') this.#spaceBudget.onOutOfSpace(plan.bytes, free);
      throw error;
    } finally {
      version.unpin();
    }
  }

  /**
   * Returns the disk space for the tables of a merge. Their name files need space in proportion to the present ones.
   */
  #roomBytes(free: number, reservedBytes: number): number {
    const growth = 1 + this.#context.indexBytes() / Math.max(this.#context.versionSet.liveBytes, 1);
    return this.#spaceBudget.availableBytes(free, this.#keepFreeBytes() + reservedBytes * growth) / growth;
  }

  /** Returns the disk space that a compaction step must leave free for flushes and the commit log. */
  #keepFreeBytes(): number {
    const { disk, memtables, options } = this.#context;
    // If a flush does not fit anyway, only a compaction can make room for it.
    if (this.#isDiskFull && memtables.usedBytes > freeDiskBytes(disk)) return 2 * options.aheadBytes;
    // A flush ends the segment, and is due after `logBytes`.
    const segmentBytes = Math.min(options.segmentBytes, options.logBytes);
    return memtables.usedBytes + (this.#isDiskFull || this.usesLastSpace ? 2 * options.aheadBytes : segmentBytes);
  }

  /** Estimates the fraction of the values in tables that no newer table deletes or replaces. */
  #liveShare(runs: readonly SortedRun[]): number {
    // The estimate is the number of live keys at the last flush, divided by the number of values stored in tables. The
    // current number of live keys would be too low. It reflects deletes that are still in a memtable, and compaction
    // cannot free space for those yet.
    const values = runs.reduce((sum, { tables }) => sum + tables.reduce((all, live) => all + valuesIn(live), 0), 0);
    return Math.max(MIN_LIVE_SHARE, Math.min(this.#requested.liveShare, this.#liveValues() / Math.max(values, 1)));
  }

  #liveValues(): number {
    return [...this.#context.manifest.contents.counts.values()].reduce((sum, count) => sum + count, 0);
  }

  async #run(plan: CompactionPlan, rule: TombstonePurgeRule, tableBytes: number): Promise<void> {
    const { control, manifest, versionSet, probe } = this.#context;
    const dropEarly = probe.planted('table-removed-before-the-manifest');
    if (dropEarly) this.#removeInputs(plan);
    const inputs = plan.inputs.flatMap(({ tables }) => tables);
    const keyFilter = versionSet.filterForNextTable(inputs);
    // The job adds its keys to the Bloom filter that the tables share, unless the filter already has all of them, or is
    // too small for more than the newest tables.
    const hasAll = inputs.every(({ table }) => table.keyFilter === keyFilter);
    const addsKeys = !hasAll && versionSet.canFilterAllTables;
    const parts = mergePartsOf(plan, this.#context.options.compactionThreads, tableBytes);
    const jobs = parts.map((range) => this.#jobOf({ ...plan, range }, rule, tableBytes));
    const result = await this.jobs.run(jobs, addsKeys ? [keyFilter.buffer] : [], (run) => this.paced(run));
    await this.paced(() => this.#context.indexTables(result.metas, 'compaction'));
    for (const [bucket, stamp] of result.purgedStamps) raiseStamp(this.purgedStamps, bucket, stamp);
    let dropped: PendingKeyCountChange | undefined;
    let isDurable = false;
    try {
      for (const { number } of result.metas) versionSet.prepare(number, hasAll || addsKeys ? keyFilter : undefined);
      await manifest.append(() => {
        // Subtract the expired values that this compaction dropped from each database's count of live keys. Do so
        // inside this callback, which runs just as the manifest edit is written. Flushes also record the counts in the
        // manifest, and only the flushes that follow this edit may include the subtraction.
        dropped = this.#context.dropped(result.droppedValues, plan);
        const edit = manifestEditForCompaction(plan, result.metas, manifest.contents.tables);
        return { ...edit, countChanges: dropped.changes, nextTable: control.nextTable };
      });
      versionSet.install(manifest.contents.tables.values());
      isDurable = true;
    } catch (error) {
      versionSet.discard(result.metas, error);
      throw error;
    } finally {
      // Writes are blocked for the keys whose expired values this compaction dropped. Unblock them now, unless the
      // manifest has failed permanently while recording the compaction. In that case it is unknown whether the
      // compaction was recorded, so the keys stay blocked until the node stops.
      if (isDurable || !manifest.isStopped) dropped?.end(isDurable);
      else dropped?.fail();
    }
    if (plan.why === 'expired') for (const { number } of result.metas) this.#rewrittenForExpiry.add(number);
    if (plan.why === 'covered' || plan.atBottom) for (const { number } of result.metas) this.#lowGarbage.wrote(number);
    this.steps += 1;
    this.bytesIn += result.bytesIn;
    const outBytes = result.metas.reduce((sum, { fileBytes }) => sum + fileBytes, 0);
    this.bytesOut += outBytes;
    this.replaced.merged(plan.inputs, plan.bytes, outBytes, versionSet.current.runs);
    probe.reached(BRANCHES[plan.why]);
    this.#context.changed();
  }

  #setRate(share: number): void {
    const { control, options, versionSet } = this.#context;
    const need = {
      runs: versionSet.current.runs.length,
      tierBacklog: this.tierBacklog,
      writeBytesPerSecond: this.#flusher.writeBytesPerSecond,
      isDiskFull: this.#isDiskFull || this.isUrgent,
      isAwaited: [...this.#waiting].some(({ isUrgent }) => isUrgent()),
    };
    const totalRate = compactionRateLimit(options.compactionBytesPerSecond, share, need);
    control.setRate('compaction', Math.ceil(totalRate / Math.max(this.jobs.running, 1)));
  }

  #jobOf(plan: CompactionPlan, rule: TombstonePurgeRule, tableBytes: number): CompactJob {
    const { control, probe } = this.#context;
    const atBottom = plan.atBottom || probe.planted('tombstone-dropped-above-older');
    const { horizon, wallMs, databaseHorizons }: TombstonePurgeRule = atBottom ? rule : { horizon: 0, wallMs: 0 };
    return {
      runs: plan.inputs.map(({ tables }) => ({ tables: tables.map(toJobInputTable) })),
      newer: (plan.newer ?? []).map(({ tables }) => ({ tables: tables.filter(isUndamaged).map(toJobInputTable) })),
      range: plan.range,
      atBottom,
      horizon,
      wallMs,
      databaseHorizons,
      outputs: control.allocateOutputs(maxOutputs(plan, tableBytes)),
      targetBytes: tableBytes,
      keepFreeBytes: this.#keepFreeBytes(),
      sharesThread: this.#context.options.compactionThreads === 0,
      settings: tableSettingsOf(this.#context, plan.atBottom),
    };
  }

  #removeInputs(plan: CompactionPlan): void {
    for (const { tables } of plan.inputs) for (const { table } of tables) this.#context.disk.remove(table.path);
  }

  /** Returns the key range of a damaged block, or undefined if the error is not in a block of a live table. */
  rangeOfDamage({ path, offset }: DamageError): KeyRange | undefined {
    const [number] = tableNumbers([path]);
    return number === undefined ? undefined : this.#context.damagedRange(number, offset);
  }

  /**
   * Records the key range of a corrupt table block in the manifest, so that the damage is reported and compactions skip
   * the block. Returns false if the error is not in a table block, or if the range was already recorded.
   */
  async markDamage(error: DamageError): Promise<boolean> {
    const number = tableNumbers([error.path])[0];
    const range = this.rangeOfDamage(error);
    if (number === undefined || range === undefined) return false;
    return this.exclusively(() => this.markDamaged(number, range));
  }

  async markDamaged(number: number, range: KeyRange): Promise<boolean> {
    const { manifest, versionSet, probe } = this.#context;
    const placed = manifest.contents.tables.get(number);
    if (placed === undefined) return false;
    if (isRangeMarkedDamagedOrIgnored(placed, range)) return false;
    const marked: ManifestTable = { ...placed, damaged: unionWithRange(placed.damaged, range) };
    await manifest.append({ put: [marked] });
    versionSet.install(manifest.contents.tables.values());
    probe.reached('damage-marked');
    return true;
  }
}

/**
 * Returns the number of values in a table, not counting tombstones. If some key ranges of the table have been logically
 * removed (`holes`), the count is estimated from the share of bytes that remain.
 */
function valuesIn(live: LiveTable): number {
  const { meta, holes } = live.placed;
  const share = holes.length === 0 ? 1 : estimateLiveBytes(live) / meta.fileBytes;
  return (meta.entries - meta.tombstones) * share;
}

function isUndamaged({ placed }: LiveTable): boolean {
  return placed.damaged.length === 0;
}

/**
 * Returns an upper bound on the number of tables that a compaction writes. It follows from two facts: the output is
 * never larger than the uncompressed input, and every output table but the last holds at least `tableBytes`.
 */
function maxOutputs({ inputs }: CompactionPlan, tableBytes: number): number {
  const tables = inputs.flatMap((run) => run.tables);
  const bytes = sumTableMeta(tables, (meta) => meta.fileBytes + uncompressedTableBytes(meta));
  return 4 + 2 * Math.ceil(bytes / tableBytes);
}

/**
 * Builds the manifest edit for a finished compaction step. The output tables are added. An input table is removed if
 * all its remaining keys were compacted. Otherwise it stays, and the compacted key range is added to its `holes`, the
 * ranges that reads of the table ignore.
 */
export function manifestEditForCompaction(
  plan: CompactionPlan,
  outputs: readonly TableMeta[],
  current: ReadonlyMap<number, ManifestTable>,
): Required<Pick<VersionEdit, 'put' | 'removed'>> {
  const put: ManifestTable[] = outputs.map((meta) => ({ rank: plan.outputRank, meta, holes: [], damaged: [] }));
  const removed: number[] = [];
  for (const { tables } of plan.inputs) {
    for (const { placed } of tables) {
      const now = current.get(placed.meta.number) ?? placed;
      const holes = isAll(plan.range) ? undefined : unionWithRange(now.holes, plan.range);
      const { firstKey, lastKey, number } = now.meta;
      if (holes === undefined || coversKeyInterval(holes, firstKey, lastKey)) removed.push(number);
      else put.push({ ...now, holes });
    }
  }
  return { put, removed };
}

function isAll({ from, to }: KeyRange): boolean {
  return from.length === 0 && to === undefined;
}
