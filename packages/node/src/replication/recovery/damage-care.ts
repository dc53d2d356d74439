/**
 * Repairs damaged SSTable blocks from other replicas. The steps are ordered so that a key in a damaged block is never
 * reported as absent:
 *
 * 1. The damage is recorded in the manifest, so that a restart continues the repair. Reads of the block fail.
 * 2. For each partition that may have keys in the block, leadership is handed over and the local replica is durably
 *    marked as damaged.
 * 3. The block is dropped. Only then do the marked replicas rejoin replication, and their leaders rebuild them.
 *
 * A block is not dropped if it may hold keys of a partition with no other replica, because those keys could not be
 * restored.
 */
import { type DamageError, DiskError } from '@torc/base/errors';
import type { Leadership } from '@torc/cluster/leadership';
import type { KeyRange } from '@torc/storage/key';
import { runAside } from '@torc/storage/run-aside';
import { damagedRanges, giveUpDamage, markDamage } from '@torc/storage/care/damage';
import type { NodeParts } from '../../node-parts.ts';
import { bucketRange, overlap } from '../../store/ranges.ts';
import { LEADER_BUCKET } from '../copies/mark-records.ts';
import type { EngineCopies } from '../engine-copies.ts';
import type { Partitions } from '../partitions.ts';
import type { Placing } from '../placing.ts';

/** Interval for checking the manifest for damage that a compaction or the scrubber has recorded. */
const LOOK_MS = 250;

export interface DamageCareParts {
  readonly node: NodeParts;
  readonly copies: EngineCopies;
  readonly placing: Pick<Placing, 'switches'>;
  partitions(): Partitions;
  leadership(): Leadership | undefined;
}

export class DamageCare {
  readonly #parts: DamageCareParts;
  /**
   * The key range of each damaged block that a read has found, but that is not yet recorded as damaged in the storage
   * engine's manifest.
   */
  readonly #unmarked = new Map<string, KeyRange>();
  /** Caches, for each damaged key range, the partitions that overlap it. */
  #partitionsOf = new WeakMap<KeyRange, readonly number[]>();
  #damaged = new Set<number>();
  #dueMs = 0;
  #isGivingUp = false;

  constructor(parts: DamageCareParts) {
    this.#parts = parts;
    parts.node.engine.parts.blocks.onDamage = (error) => this.#onDamage(error);
    this.#look();
  }

  has(partition: number): boolean {
    return this.#damaged.has(partition);
  }

  onSplit(): void {
    this.#partitionsOf = new WeakMap();
    this.#look();
  }

  tick({ handOvers, maintenance }: Leadership, nowMs: number): void {
    if (this.#isGivingUp || (this.#damaged.size === 0 && nowMs < this.#dueMs)) return;
    this.#look();
    const kept = new Set([...this.#damaged].filter((partition) => !maintenance.discardIfLed(partition)));
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + LOOK_MS;
    if (this.#damaged.size > 0) handOvers.wake();
    if (!this.#parts.copies.areMarksLost) this.giveUp((partition) => !kept.has(partition));
  }

  /**
   * Starts dropping damaged blocks. A block is dropped only if `isDiscarded` is true for every local partition that may
   * have keys in it.
   */
  giveUp(isDiscarded: (partition: number) => boolean): void {
    const { engine, ports } = this.#parts.node;
    const ranges = damagedRanges(engine).filter((range) => this.#partitionsIn(range)?.every(isDiscarded) === true);
    if (ranges.length > 0 && !this.#isGivingUp) void runAside(ports.clock, this.#giveUp(ranges));
  }

  async #giveUp(ranges: readonly KeyRange[]): Promise<void> {
    const { copies, node } = this.#parts;
    const { engine, ports, recordStore } = node;
    this.#isGivingUp = true;
    try {
      this.#look();
      // The damaged block may hold records of this node's replication state. If so, write their current values again
      // before the block is dropped. Otherwise older versions of those records, in other blocks, would become visible.
      if (ranges.some((range) => overlap(range, bucketRange(LEADER_BUCKET)))) copies.rewriteMarks();
      this.#parts.placing.switches.spoil();
      if (!copies.commit()) return;
      recordStore.raiseLineageFloor();
      await giveUpDamage(engine, (range) => ranges.includes(range));
      ports.probe.reached('damage-given-up');
    } finally {
      this.#isGivingUp = false;
    }
  }

  /** Notes a damaged block in memory. This is called in the middle of a read, so it must not write to disk. */
  #onDamage(damage: DamageError): void {
    const { engine, ports } = this.#parts.node;
    const block = `${damage.path} ${damage.offset}`;
    if (this.#unmarked.has(block)) return;
    try {
      const range = engine.parts.compactor.rangeOfDamage(damage);
      if (range === undefined) return;
      this.#unmarked.set(block, range);
      const marked = markDamage(engine, damage).finally(() => this.#unmarked.delete(block));
      void runAside(ports.clock, marked);
      for (const partition of this.#partitionsIn(range) ?? []) {
        this.#damaged.add(partition);
        this.#parts.leadership()?.handOvers.onDamage(partition);
      }
    } catch (failure) {
      // Ignore a disk error: the next read finds the damage again.
      if (!(failure instanceof DiskError)) throw failure;
    }
  }

  #look(): void {
    const ranges = [...damagedRanges(this.#parts.node.engine), ...this.#unmarked.values()];
    this.#damaged = new Set(ranges.flatMap((range) => this.#partitionsIn(range) ?? []));
  }

  /** The local partitions that may have keys in the range, or `undefined` if one of them has no other replica. */
  #partitionsIn(range: KeyRange): readonly number[] | undefined {
    const { copies, node } = this.#parts;
    const partitions = this.#parts.partitions();
    const within =
      this.#partitionsOf.get(range) ??
      [...partitions.all()]
        .map(({ partition }) => partition)
        .filter((partition) => partitions.rangesOf(partition).some((own) => overlap(own, range)));
    this.#partitionsOf.set(range, within);
    // Select the partitions with a replica on this node. That includes a replica that the topology has moved elsewhere,
    // as long as its replication state is still stored here, because it is then still in use.
    const met = within.filter(
      (partition) => copies.holds(partition) || partitions.replicasOf(partition).includes(node.identity.actor),
    );
    const isElsewhere = (partition: number): boolean =>
      partitions.countedOf(partition).some((actor) => actor !== node.identity.actor);
    return met.every(isElsewhere) ? met : undefined;
  }
}
