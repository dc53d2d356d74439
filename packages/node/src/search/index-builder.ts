/**
 * Schedules the background work on search indexes. A *round* gives each partition that this node leads one step after
 * the other, until none has work left. It shares the time slices of background expiry. A node without indexes or rows
 * runs no rounds.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { SLOT_GROUP_BITS, slotGroupOf } from '@torc/base/position';
import { runInBackground } from '@torc/storage/background-errors';
import { POSITIONS_PER_SLOT_GROUP, type SlotGroupRange, slotGroupsOfPart } from '@torc/storage/flush-marks/mark';
import { isRowBucket, keyRangeOfBucket, readBucketFromKeyPrefix, rowBucketOf } from '@torc/storage/key';
import { discardDamagedRangesWithin, markKeyRangeDamaged } from '@torc/storage/maintenance/damage';
import { STATE_INDEX_ROWS_IN_DOUBT } from '@torc/storage/state-variable-ids';
import type { PacedSlices } from '../pacing/background-work-pacer.ts';
import { sleep } from '../time/sleep.ts';
import { type BuilderParts, PartitionBuilder, type StepOutcome } from './partition-builder.ts';
import { ALL_GARBAGE } from './row-store.ts';
import type { IndexParts, RowWriter } from './row-writer.ts';
import { SlicedWork } from './sliced-work.ts';
import type { KnownIndex } from './known-indexes.ts';
import { RowReader } from './row-reader.ts';

/** The interval between rounds. A follower polls too, because it may become the leader. */
const ROUND_INTERVAL_MS = 200;

/** While a commit has been pending for longer than this time, a round sleeps for this time after each step. */
const SLOW_COMMIT_MS = 250;

/** The delay before a partition whose step has met a damaged block gets another. */
const DAMAGE_RETRY_MS = 10_000;

const DIGEST_FOR_MS = 60_000;

interface HeldPart {
  readonly groups: SlotGroupRange;
  readonly partition: number;
}

export class IndexBuilder {
  readonly #parts: BuilderParts;
  /** By database and first slot group. */
  #builders = new Map<string, PartitionBuilder>();
  readonly #retryAtMs = new WeakMap<PartitionBuilder, number>();
  /** The ids of each database's indexes as of the last `wake`, so that a series of changes is applied together. */
  #defined = new Map<number, ReadonlySet<number>>();
  #definitions: unknown;
  /** The ids that a majority lacked, since the last change of the definitions. */
  readonly #dropped = new Set<number>();
  readonly #queried = new Map<number, { readonly id: number; readonly untilMs: number }>();
  #state: 'new' | 'idle' | 'busy' | 'closed' = 'new';
  #isWakeDue = false;
  #timer: Timer | undefined;
  #round: Promise<void> = Promise.resolve();
  #slices: PacedSlices | undefined;

  constructor(parts: IndexParts, writer: RowWriter) {
    const work = new SlicedWork(parts.deps.ports.clock, () => this.#pace());
    this.#parts = { ...parts, writer, work, areDropped: (ids) => this.#areDropped(ids) };
    writer.onPending = ({ bucket: db, position }, id) => {
      const bits = parts.deps.backgroundWriter.scope.partitions.bitsOfDatabase(db);
      const shift = Math.max(0, SLOT_GROUP_BITS - bits);
      this.#builders.get(`${db} ${(slotGroupOf(position) >>> shift) << shift}`)?.notePending(id);
    };
  }

  /** Whether this node's rows may differ from their documents, although their builds are complete. */
  get isInDoubt(): boolean {
    return this.#parts.deps.engine.state(STATE_INDEX_ROWS_IN_DOUBT) !== 0;
  }

  begin(): void {
    this.#state = 'idle';
    const { buckets, engine } = this.#parts.deps;
    const hasTermFiles = buckets.some(({ db }) => engine.parts.keyIndex.has(rowBucketOf(db)));
    if (this.#usedDatabases().length > 0 || this.isInDoubt || hasTermFiles) this.wakeLater();
  }

  /** Starts to listen to writes, and schedules a round. It may be called in the middle of a write. */
  wakeLater(): void {
    const { deps, writer } = this.#parts;
    deps.recordStore.keyWrites.set('rows', writer.note);
    if (this.#state === 'idle' || this.#state === 'busy')
      this.#timer ??= deps.ports.clock.setTimer(ROUND_INTERVAL_MS, () => this.wake());
  }

  /** Like `wakeLater`, but postpones a scheduled round, because more changes often follow. */
  onDefinitionsChanged(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#dropped.clear();
    this.wakeLater();
  }

  /** Starts a round now, or lets the running one see all changes. */
  wake(): void {
    const { deps, writer } = this.#parts;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#state === 'closed' || this.#state === 'new') return;
    const used = this.#usedDatabases();
    for (const { db } of deps.buckets) {
      if (used.includes(db)) deps.engine.parts.keyIndex.start(rowBucketOf(db));
      else deps.engine.parts.keyIndex.stop(rowBucketOf(db));
    }
    if (used.length === 0 && !this.isInDoubt) {
      this.#builders.clear();
      return deps.recordStore.keyWrites.set('rows', undefined);
    }
    this.#readDefinitions();
    this.wakeLater();
    writer.writeNoted();
    this.#isWakeDue = true;
    if (this.#state === 'busy') return;
    this.#state = 'busy';
    this.#round = runInBackground(deps.ports.clock, this.#runRound());
  }

  /** Resolves when the current round has stopped reading tables. Writes still get their rows. */
  close(): Promise<void> {
    this.#state = 'closed';
    this.#timer?.cancel();
    return this.#round;
  }

  /** Whether this node leads all these slot groups, and has completed the index's pending rows in them. */
  hasCompleted(id: number, { db, first, last }: SlotGroupRange): boolean {
    for (let group = first; group <= last;) {
      const builder = this.#builders.get(`${db} ${group}`);
      if (builder?.hasCompleted(id) !== true) return false;
      group = builder.groups.last + 1;
    }
    return true;
  }

  /** For a while, each round then digests the memtables, so that the next query need not. */
  noteQuery({ db, id }: KnownIndex): void {
    this.#queried.set(db, { id, untilMs: this.#parts.deps.ports.clock.monotonicMs() + DIGEST_FOR_MS });
  }

  /** The parts of a database of which this node has a replica. */
  heldParts(db: number): HeldPart[] {
    const { actor, backgroundWriter } = this.#parts.deps;
    const { partitions } = backgroundWriter.scope;
    const bits = partitions.bitsOfDatabase(db);
    if (bits > SLOT_GROUP_BITS) return [];
    return Array.from({ length: 2 ** bits }, (_, index) => slotGroupsOfPart(db, bits, index)).flatMap((groups) => {
      const partition = partitions.at(db, groups.first * POSITIONS_PER_SLOT_GROUP);
      return partition !== undefined && partitions.replicasOf(partition).includes(actor) ? { groups, partition } : [];
    });
  }

  /**
   * A standalone node discards a damaged block of rows, and then builds its indexes again. A ring repairs it instead.
   * Resolves to whether the block is gone.
   */
  async discardDamagedRows(db: number, error: DamageError): Promise<boolean> {
    const { backgroundWriter, engine } = this.#parts.deps;
    const range = backgroundWriter.scope.isReplicated ? undefined : engine.parts.compactor.rangeOfDamage(error);
    if (range === undefined) return false;
    const hasRows = isRowBucket(readBucketFromKeyPrefix(range.from, 0));
    if (!hasRows && range.to !== undefined && readBucketFromKeyPrefix(range.to, 0) < rowBucketOf(db)) return false;
    await markKeyRangeDamaged(engine, error);
    return discardDamagedRangesWithin(engine, keyRangeOfBucket(rowBucketOf(db)));
  }

  #usedDatabases(): number[] {
    return this.#parts.deps.buckets.flatMap(({ db }) => (this.#parts.writer.isUsed(db) ? db : []));
  }

  #readDefinitions(): void {
    const { buckets, indexes } = this.#parts.deps;
    if (this.#definitions === indexes.document.value) return;
    this.#definitions = indexes.document.value;
    this.#defined = new Map(buckets.map(({ db }) => [db, new Set(indexes.of(db).map(({ id }) => id))]));
  }

  async #runRound(): Promise<void> {
    this.#slices = this.#parts.deps.pacer.slicesOf('expiry');
    try {
      for (let active: PartitionBuilder[] = []; this.#isWakeDue || active.length > 0;) {
        if (this.isInDoubt && !(await this.#markAllAsGarbage())) return;
        if (this.#isWakeDue) active = await this.#updateBuilders();
        const outcomes: StepOutcome[] = [];
        for (const builder of active) outcomes.push(await this.#step(builder));
        active = active.filter((_, at) => outcomes[at] === 'worked');
      }
    } catch (error) {
      if (!(error instanceof Refusal || error instanceof DiskError)) throw error;
    } finally {
      this.#slices.end();
      if (this.#state === 'busy') this.#state = 'idle';
    }
  }

  /** A follower loads its build records too, so that it need not block on them when it takes over. */
  async #updateBuilders(): Promise<PartitionBuilder[]> {
    const { deps, store } = this.#parts;
    this.#isWakeDue = false;
    const held = this.#usedDatabases().flatMap((db) => this.heldParts(db));
    const builders = new Map<string, PartitionBuilder>();
    for (const { groups, partition } of held) {
      const [name, term] = [`${groups.db} ${groups.first}`, deps.backgroundWriter.scope.termOf(partition)];
      const old = this.#builders.get(name);
      if (old?.isCurrent === true) builders.set(name, old);
      else if (term !== undefined) builders.set(name, new PartitionBuilder(this.#parts, groups, partition, term));
    }
    this.#builders = builders;
    for (const { groups } of held) {
      this.#requireRunning();
      await store.loadBuilds(groups);
    }
    await this.#digestMemtables();
    return [...builders.values()];
  }

  async #digestMemtables(): Promise<void> {
    const { deps, known, work } = this.#parts;
    for (const [db, { id, untilMs }] of this.#queried) {
      const index = deps.ports.clock.monotonicMs() < untilMs ? known.get(id) : undefined;
      this.#requireRunning();
      if (index === undefined) this.#queried.delete(db);
      else await RowReader.digest(deps.engine, index, work);
    }
  }

  async #step(builder: PartitionBuilder): Promise<StepOutcome> {
    const { deps, work } = this.#parts;
    const { clock } = deps.ports;
    const { db } = builder.groups;
    this.#requireRunning();
    if (!builder.isCurrent || clock.monotonicMs() < (this.#retryAtMs.get(builder) ?? 0)) return 'waits';
    try {
      const outcome = await builder.step(this.#defined.get(db) ?? new Set());
      if (outcome === 'worked' || work.isDue()) await work.pause();
      return outcome;
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      if (await this.discardDamagedRows(db, error)) return 'worked';
      this.#retryAtMs.set(builder, clock.monotonicMs() + DAMAGE_RETRY_MS);
      return 'waits';
    }
  }

  /** A partition with other replicas gets the lost records back from them. Resolves to whether the doubt has ended. */
  async #markAllAsGarbage(): Promise<boolean> {
    const { deps, store, work } = this.#parts;
    const { backgroundWriter, engine } = deps;
    const { refusedBatches } = engine;
    this.#builders.clear();
    this.#isWakeDue = true;
    for (const { groups, partition } of this.#usedDatabases().flatMap((db) => this.heldParts(db))) {
      if (backgroundWriter.scope.partitions.replicasOf(partition).length > 1) continue;
      await store.loadBuilds(groups);
      const mark = (): void => {
        for (let group = groups.first; group <= groups.last; group += 1) store.putBuilds(groups.db, group, ALL_GARBAGE);
      };
      if (engine.isFull || engine.isMemoryFull || !backgroundWriter.write(partition, mark)) return false;
      await work.pause();
    }
    return engine.refusedBatches === refusedBatches && engine.setState(STATE_INDEX_ROWS_IN_DOUBT, 0);
  }

  /** This node may only have missed their creation. */
  async #areDropped(ids: readonly number[]): Promise<boolean> {
    const { deps, known } = this.#parts;
    if (ids.every((id) => this.#dropped.has(id))) return true;
    if (!(await deps.indexes.refresh())) return false;
    this.#readDefinitions();
    const dropped = ids.filter((id) => known.get(id) === undefined);
    for (const id of dropped) this.#dropped.add(id);
    this.#isWakeDue ||= dropped.length < ids.length;
    return dropped.length === ids.length;
  }

  async #pace(): Promise<void> {
    const { pacer, ports } = this.#parts.deps;
    this.#slices?.end();
    if (ports.clock.monotonicMs() - pacer.committingSinceMs > SLOW_COMMIT_MS) await sleep(ports.clock, SLOW_COMMIT_MS);
    await this.#slices?.next();
    this.#requireRunning();
  }

  #requireRunning(): void {
    if (this.#state === 'closed') throw new Refusal('stopped', 'the node is stopping');
  }
}
