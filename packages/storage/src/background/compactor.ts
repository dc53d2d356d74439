/**
 * Runs compactions one step at a time. For each step, the compactor chooses the input tables, has the worker thread
 * merge them, records the result in the manifest, and then deletes the inputs.
 *
 * Compaction steps, dropping a key range and marking a block as damaged all modify the same manifest entries, so
 * `exclusively` serializes them.
 */
import { DamageError, DiskError, ExecutorError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import type { DroppedCount } from '../compaction/count-dropped.ts';
import { LeanTables } from '../compaction/covered.ts';
import type { ForgetRule } from '../compaction/forget-rule.ts';
import { ReplacedBytes } from '../compaction/replaced.ts';
import { bytesOutsideHoles } from '../compaction/spread.ts';
import { planCompaction, type CompactionPlan } from '../compaction/planner.ts';
import { inputOf, type CompactJob, type CompactResult } from '../jobs/job-codec.ts';
import type { KeyRange } from '../key.ts';
import type { PlacedTable, VersionEdit } from '../manifest/edit.ts';
import type { TableMeta } from '../sstable/table-meta.ts';
import { isKnownDamage, withRange, coversAll } from '../version/key-ranges.ts';
import { tableNumbers } from '../sstable/names.ts';
import type { LiveTable, Run } from '../version/version.ts';
import { compactionRate } from './job-rates.ts';
import { PendingSweep, type SweepOutcome } from './pending-sweep.ts';
import { freeBytes, minReclaimBytes, StepRoom, tableBytesFor } from './room.ts';
import { settingsOf, type TablesContext } from './tables-context.ts';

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

export class Compactor {
  readonly #context: TablesContext;
  #running: Promise<void> | undefined;
  #turn: Promise<unknown> = Promise.resolve();
  /** Number of `exclusively` calls whose work has not started. */
  #waiting = 0;
  #retry: Timer | undefined;
  /**
   * While this timer is pending, the compaction that cleans up after dropped key ranges is postponed, because more
   * ranges are expected to be dropped soon.
   */
  #drops: Timer | undefined;
  #wantsRoom = false;
  readonly #room = new StepRoom();
  /**
   * Numbers of the tables that were written by a compaction to remove expired entries. They are not compacted for that
   * reason again until the next restart.
   */
  readonly #tried = new Set<number>();
  readonly #lean = new LeanTables();
  readonly #requested = new PendingSweep();
  /** The kind of the last planned step, or undefined if there was nothing to do. */
  #planned: CompactionPlan['why'] | undefined;
  readonly replaced: ReplacedBytes = new ReplacedBytes();
  bytesIn = 0;
  bytesOut = 0;
  steps = 0;

  constructor(context: TablesContext) {
    this.#context = context;
    this.replaced.begin(context.shelf.current.runs, this.#liveValues());
  }

  /** Compacts until no more steps are needed or possible. */
  wake(): Promise<void> {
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
  sweep(options: { readonly liveShare?: number; readonly rewritesBottom?: boolean }): Promise<SweepOutcome> {
    const { liveShare = 1, rewritesBottom = false } = options;
    const { shelf, control, isClosed, aside } = this.#context;
    if (isClosed()) return Promise.resolve('failed');
    const maxRank = shelf.current.runs[0]?.rank ?? 0;
    const outcome = this.#requested.add({ maxRank, rewritesBelow: rewritesBottom ? control.nextTable : 0 }, liveShare);
    // A compaction loop that is just about to exit does not see this request. So when the loop ends, start it again if
    // the request is still pending.
    aside(this.wake().then(() => (this.#requested.isOpen ? this.wake() : undefined)));
    return outcome;
  }

  /** Approximate size of the tables that the requested full compaction still has to rewrite. */
  get requestedBytes(): number {
    return this.#requested.remainingBytes;
  }

  get isSweeping(): boolean {
    return this.#running !== undefined && (this.#planned === 'bottom' || this.#planned === 'covered');
  }

  /** Sets whether the disk is full. While it is, only compactions that free space run. The others resume afterwards. */
  wantRoom(wanted: boolean): void {
    this.#wantsRoom = wanted;
    if (!wanted) this.#context.aside(this.wake());
  }

  /**
   * Postpones the compaction of dropped key ranges because more drops may follow. Otherwise each drop would start a new
   * full compaction, and the same tables would be rewritten repeatedly while replicas move between nodes.
   */
  expectDrops(): void {
    const { clock, isClosed } = this.#context;
    this.#drops?.cancel();
    if (isClosed()) return;
    this.#drops = clock.setTimer(DROPS.withinMs, () => {
      this.#drops = undefined;
      this.#context.aside(this.wake());
    });
  }

  /** Runs `work` with no compaction step or other exclusive work in progress. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    this.#waiting += 1;
    const done = this.#turn.then(() => {
      this.#waiting -= 1;
      return work();
    });
    this.#turn = Promise.allSettled([done]);
    return done;
  }

  async #compactAll(): Promise<void> {
    const { isClosed, clock, probe } = this.#context;
    while (!isClosed()) {
      try {
        if (!(await this.exclusively(() => this.#step()))) return;
      } catch (error) {
        if (isClosed()) return;
        if (error instanceof DamageError) {
          if (await this.markDamage(error)) continue;
        } else if (!(error instanceof DiskError || error instanceof ExecutorError || error instanceof Refusal)) {
          throw error;
        }
        this.#context.failed(error);
        probe.reached('compaction-failed');
        if (!(error instanceof DiskError && error.code === 'full')) this.#requested.end('failed');
        // Retry the failed compaction step later. If it ran out of space, the retry will be smaller. Do not put the
        // engine into its disk-full state, because smaller client writes may still fit.
        this.#retry?.cancel();
        this.#retry = clock.setTimer(RETRY_MS, () => this.#context.aside(this.wake()));
        return;
      }
    }
  }

  /** Cancels the timers and fails any pending request for a full compaction. */
  stop(): void {
    this.#retry?.cancel();
    this.#drops?.cancel();
    this.#requested.end('failed');
  }

  /** Resolves when the running compaction, and any work queued with `exclusively`, has finished. */
  async settle(): Promise<void> {
    await this.#running;
    await this.#turn;
  }

  async #step(): Promise<boolean> {
    const { shelf, options, isClosed } = this.#context;
    if (isClosed()) return false;
    const rule = await this.#context.forgetRule();
    if (isClosed()) return false;
    const version = shelf.current;
    const free = freeBytes(this.#context.disk);
    const tableBytes = tableBytesFor(free, shelf.liveBytes, options.tableBytes);
    const liveShare = this.#liveShare(version.runs);
    const plan = planCompaction(version.runs, {
      ...options,
      stepBytes: STEP_TABLES * tableBytes,
      wantsRoom: this.#wantsRoom,
      expectsDrops: this.#drops !== undefined && !this.#wantsRoom && free > DROPS.freeShare * shelf.liveBytes,
      roomBytes: this.#room.of(free, this.#keptBytes()),
      replacedBytes: this.replaced.bytes,
      liveShare,
      ...rule,
      tried: this.#tried,
      requested: this.#requested.request,
      minReclaimBytes: minReclaimBytes(options),
      // `lean` lists the tables that have too little garbage to be worth rewriting. The garbage threshold is lower when
      // the disk is full. It is also lower if the previous step rewrote a table to free space (plan kind `covered`), so
      // that other tables with as much garbage get rewritten too.
      lean: this.#lean.at(liveShare, this.#wantsRoom || this.#planned === 'covered', version.runs),
    });
    this.#planned = plan?.why;
    this.#requested.planned(plan, version.runs, rule);
    if (plan === undefined) return false;
    version.pin();
    try {
      await this.#run(plan, rule, tableBytes);
      this.#room.sufficed();
    } catch (error) {
      if (error instanceof DiskError && error.code === 'full') this.#room.ranOut(plan.bytes, free);
      throw error;
    } finally {
      version.unpin();
    }
    return true;
  }

  /** Returns the disk space that a compaction step must leave free for flushes and the commit log. */
  #keptBytes(): number {
    const { memtables, options } = this.#context;
    return memtables.usedBytes + (this.#wantsRoom ? 2 * options.aheadBytes : options.segmentBytes);
  }

  /** Estimates the fraction of the values in tables that no newer table deletes or replaces. */
  #liveShare(runs: readonly Run[]): number {
    // The estimate is the number of live keys at the last flush, divided by the number of values stored in tables. The
    // current number of live keys would be too low. It reflects deletes that are still in a memtable, and compaction
    // cannot free space for those yet.
    const values = runs.reduce((sum, { tables }) => sum + tables.reduce((all, live) => all + valuesIn(live), 0), 0);
    return Math.max(MIN_LIVE_SHARE, Math.min(this.#requested.liveShare, this.#liveValues() / Math.max(values, 1)));
  }

  #liveValues(): number {
    return [...this.#context.manifest.contents.counts.values()].reduce((sum, count) => sum + count, 0);
  }

  async #run(plan: CompactionPlan, rule: ForgetRule, tableBytes: number): Promise<void> {
    const { control, manifest, shelf, probe } = this.#context;
    const dropEarly = probe.planted('table-removed-before-the-manifest');
    if (dropEarly) this.#removeInputs(plan);
    const known = shelf.forNextTable();
    // `keyFilter` is a Bloom filter of keys that many tables share, and a job normally adds the keys that it writes. If
    // all input tables already use this filter, it contains every key that the compaction will write. The job is then
    // not given the filter.
    const hasAll = plan.inputs.every(({ tables }) => tables.every(({ table }) => table.known === known));
    const shared = hasAll ? [] : [known.buffer];
    const result = await control.rates.pace(
      'compaction',
      (share) => this.#setRate(share),
      () => control.run<CompactResult>('compact', this.#jobOf(plan, rule, tableBytes), shared),
    );
    for (const { number } of result.metas) shelf.prepare(number, known);
    let dropped: DroppedCount | undefined;
    let isDurable = false;
    try {
      await manifest.append(() => {
        // Subtract the expired values that this compaction dropped from each database's count of live keys. Do so
        // inside this callback, which runs just as the manifest edit is written. Flushes also record the counts in the
        // manifest, and only the flushes that follow this edit may include the subtraction.
        dropped = this.#context.dropped(result.droppedValues, plan);
        const edit = editOf(plan, result.metas, manifest.contents.tables);
        return { ...edit, countChanges: dropped.changes, nextTable: control.nextTable };
      });
      shelf.install(manifest.contents.tables.values());
      isDurable = true;
    } catch (error) {
      shelf.discard(result.metas, error);
      throw error;
    } finally {
      // Writes are blocked for the keys whose expired values this compaction dropped. Unblock them now, unless the
      // manifest has failed permanently while recording the compaction. In that case it is unknown whether the
      // compaction was recorded, so the keys stay blocked until the node stops.
      if (isDurable || !manifest.isStopped) dropped?.end(isDurable);
      else dropped?.fail();
    }
    if (plan.why === 'expired') for (const { number } of result.metas) this.#tried.add(number);
    if (plan.why === 'covered' || plan.atBottom) for (const { number } of result.metas) this.#lean.wrote(number);
    this.steps += 1;
    this.bytesIn += result.bytesIn;
    const outBytes = result.metas.reduce((sum, { fileBytes }) => sum + fileBytes, 0);
    this.bytesOut += outBytes;
    this.replaced.merged(plan.inputs, plan.bytes, outBytes, shelf.current.runs);
    probe.reached(BRANCHES[plan.why]);
    this.#context.changed();
  }

  #setRate(share: number): void {
    const { control, options, shelf } = this.#context;
    const need = { runs: shelf.current.runs.length, wantsRoom: this.#wantsRoom, isAwaited: this.#waiting > 0 };
    control.setRate('compaction', compactionRate(options.compactionBytesPerSecond, share, need));
  }

  #jobOf(plan: CompactionPlan, rule: ForgetRule, tableBytes: number): CompactJob {
    const { control, probe } = this.#context;
    const atBottom = plan.atBottom || probe.planted('tombstone-dropped-above-older');
    const { horizon, wallMs } = atBottom ? rule : { horizon: 0, wallMs: 0 };
    return {
      runs: plan.inputs.map(({ tables }) => ({ tables: tables.map(inputOf) })),
      newer: (plan.newer ?? []).map(({ tables }) => ({ tables: tables.filter(isSound).map(inputOf) })),
      range: plan.range,
      atBottom,
      horizon,
      wallMs,
      outputs: control.outputs(mostOutputs(plan, tableBytes)),
      targetBytes: tableBytes,
      keepFreeBytes: this.#keptBytes(),
      settings: settingsOf(this.#context, plan.atBottom),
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
    if (number === undefined) return false;
    const range = this.#context.damagedRange(number, error.offset);
    if (range === undefined) return false;
    return this.exclusively(() => this.markDamaged(number, range));
  }

  async markDamaged(number: number, range: KeyRange): Promise<boolean> {
    const { manifest, shelf, probe } = this.#context;
    const placed = manifest.contents.tables.get(number);
    if (placed === undefined) return false;
    if (isKnownDamage(placed, range)) return false;
    const marked: PlacedTable = { ...placed, damaged: withRange(placed.damaged, range) };
    await manifest.append({ put: [marked] });
    shelf.install(manifest.contents.tables.values());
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
  const share = holes.length === 0 ? 1 : bytesOutsideHoles(live) / meta.fileBytes;
  return (meta.entries - meta.tombstones) * share;
}

function isSound({ placed }: LiveTable): boolean {
  return placed.damaged.length === 0;
}

/**
 * Returns an upper bound on the number of tables that a compaction writes. It follows from two facts: the output is
 * never larger than the uncompressed input, and every output table but the last holds at least `tableBytes`.
 */
function mostOutputs({ inputs }: CompactionPlan, tableBytes: number): number {
  let bytes = 0;
  for (const { tables } of inputs) {
    for (const {
      placed: { meta },
    } of tables)
      bytes += meta.fileBytes + meta.keyBytes + meta.recordBytes;
  }
  return 4 + 2 * Math.ceil(bytes / tableBytes);
}

/**
 * Builds the manifest edit for a finished compaction step. The output tables are added. An input table is removed if
 * all its remaining keys were compacted. Otherwise it stays, and the compacted key range is added to its `holes`, the
 * ranges that reads of the table ignore.
 */
export function editOf(
  plan: CompactionPlan,
  outputs: readonly TableMeta[],
  current: ReadonlyMap<number, PlacedTable>,
): Required<Pick<VersionEdit, 'put' | 'removed'>> {
  const put: PlacedTable[] = outputs.map((meta) => ({ rank: plan.outputRank, meta, holes: [], damaged: [] }));
  const removed: number[] = [];
  for (const { tables } of plan.inputs) {
    for (const { placed } of tables) {
      const now = current.get(placed.meta.number) ?? placed;
      const holes = isAll(plan.range) ? undefined : withRange(now.holes, plan.range);
      const { firstKey, lastKey, number } = now.meta;
      if (holes === undefined || coversAll(holes, firstKey, lastKey)) removed.push(number);
      else put.push({ ...now, holes });
    }
  }
  return { put, removed };
}

function isAll({ from, to }: KeyRange): boolean {
  return from.length === 0 && to === undefined;
}
