/**
 * Compactions, one step at a time: planned, merged in the worker, named by the manifest; then the inputs go.
 *
 * Steps, range drops and marks of damage change the same entries of the manifest: they take turns (`exclusively`).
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

/** Drops that follow each other within this time share one sweep, while the disk has so much of the tables' size free. */
const DROPS = { withinMs: 10_000, freeShare: 1 / 4 };

/** A step at the bottom takes about so many tables' worth together. */
const STEP_TABLES = 2;

/** The reckoning is not exact: it does not say that next to nothing will be left. */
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
  /** Callers of `exclusively` whose work has not begun. */
  #waiting = 0;
  #retry: Timer | undefined;
  /** Runs while further drops are expected. */
  #drops: Timer | undefined;
  #wantsRoom = false;
  readonly #room = new StepRoom();
  /** Since the start: after the next one they are tried once more. */
  readonly #tried = new Set<number>();
  readonly #lean = new LeanTables();
  readonly #requested = new PendingSweep();
  /** The kind of the step that was planned last; undefined when there was nothing to do. */
  #planned: CompactionPlan['why'] | undefined;
  readonly replaced: ReplacedBytes = new ReplacedBytes();
  bytesIn = 0;
  bytesOut = 0;
  steps = 0;

  constructor(context: TablesContext) {
    this.#context = context;
    this.replaced.begin(context.shelf.current.runs, this.#liveValues());
  }

  /** Compacts until there is nothing to do, or nothing can be done now. */
  wake(): Promise<void> {
    this.#running ??= Promise.resolve()
      .then(() => this.#compactAll())
      .finally(() => {
        this.#running = undefined;
      });
    return this.#running;
  }

  /**
   * Merges all present runs into the bottom. `liveShare`: the measured share of their bytes that is live, which decides
   * whether a step fits the disk. `rewritesBottom`: bottom tables that no run overlaps are cleaned, too.
   */
  sweep(options: { readonly liveShare?: number; readonly rewritesBottom?: boolean }): Promise<SweepOutcome> {
    const { liveShare = 1, rewritesBottom = false } = options;
    const { shelf, control, isClosed, aside } = this.#context;
    if (isClosed()) return Promise.resolve('failed');
    const maxRank = shelf.current.runs[0]?.rank ?? 0;
    const outcome = this.#requested.add({ maxRank, rewritesBelow: rewritesBottom ? control.nextTable : 0 }, liveShare);
    // A loop that is just ending has not seen the request.
    aside(this.wake().then(() => (this.#requested.isOpen ? this.wake() : undefined)));
    return outcome;
  }

  /** Approximate size of the tables that a requested sweep still has to rewrite. */
  get requestedBytes(): number {
    return this.#requested.remainingBytes;
  }

  get isSweeping(): boolean {
    return this.#running !== undefined && (this.#planned === 'bottom' || this.#planned === 'covered');
  }

  /** The disk is full: bring down whatever makes room. When it no longer is, what had to wait goes on. */
  wantRoom(wanted: boolean): void {
    this.#wantsRoom = wanted;
    if (!wanted) this.#context.aside(this.wake());
  }

  /**
   * Ranges are dropped, and others may follow. Each would otherwise begin the sweep anew, and the same tables would be
   * rewritten for as long as replicas move.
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

  /** Runs `work` while no step runs. */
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
        // For want of room the next try is smaller. The disk is not full for that: others may have all that they need.
        this.#retry?.cancel();
        this.#retry = clock.setTimer(RETRY_MS, () => this.#context.aside(this.wake()));
        return;
      }
    }
  }

  /** No retry begins any more. */
  stop(): void {
    this.#retry?.cancel();
    this.#drops?.cancel();
    this.#requested.end('failed');
  }

  /** Settles when what runs has ended. */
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
      // A round that began goes through all tables.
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

  /** The room that flushes and the log need while a step runs. */
  #keptBytes(): number {
    const { memtables, options } = this.#context;
    return memtables.usedBytes + (this.#wantsRoom ? 2 * options.aheadBytes : options.segmentBytes);
  }

  /** Of the values in tables, the share that is neither deleted nor replaced there. */
  #liveShare(runs: readonly Run[]): number {
    // As of the last flush: what is deleted in memory only makes no room yet.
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
    // A merge writes keys of its inputs: mostly the filter has them.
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
        // Counted at the edit's own turn: a flush before it does not have the change in its counts, one behind it has.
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
      // When nobody can say whether the edit is durable, what it forgot is written no more: the node is about to stop.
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

  /** The keys that a damaged block may hold. Undefined: it is no block of a live table. */
  rangeOfDamage({ path, offset }: DamageError): KeyRange | undefined {
    const [number] = tableNumbers([path]);
    return number === undefined ? undefined : this.#context.damagedRange(number, offset);
  }

  /** Marks what could not be read, so that it is reported, and left alone. False when it is in no block of a table. */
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

/** About, where some of it was moved down. */
function valuesIn(live: LiveTable): number {
  const { meta, holes } = live.placed;
  const share = holes.length === 0 ? 1 : bytesOutsideHoles(live) / meta.fileBytes;
  return (meta.entries - meta.tombstones) * share;
}

function isSound({ placed }: LiveTable): boolean {
  return placed.damaged.length === 0;
}

/** An output is never larger than its inputs before compression, and a table's file is at least `tableBytes` but the last. */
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
 * The edit of a finished compaction step: its outputs come; an input goes when nothing of it is left outside the range,
 * else it gets the range as a hole.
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
