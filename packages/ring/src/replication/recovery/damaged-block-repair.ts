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
import { type KeyRange, keyRangeOfBucket } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import { damagedRanges, discardDamagedRanges, markKeyRangeDamaged } from '@torc/storage/maintenance/damage';
import type { NodeParts } from '@torc/node/node-parts';
import { keyRangesOverlap } from '@torc/node/store/ranges';
import { REPLICATION_STATE_BUCKET } from '../replica-store/state-records.ts';
import type { EngineReplicaStore } from '../engine-replica-store.ts';
import type { Partitions } from '../partitions.ts';
import type { ReplicaPlacementApplier } from '../replica-placement-applier.ts';

/** Interval for checking the manifest for damage that a compaction or the scrubber has recorded. */
const CHECK_INTERVAL_MS = 250;

export interface DamagedBlockRepairDeps {
  readonly node: Pick<NodeParts, 'engine' | 'identity' | 'ports' | 'recordStore'>;
  readonly store: EngineReplicaStore;
  readonly placing: Pick<ReplicaPlacementApplier, 'switches'>;
  partitions(): Partitions;
  leadership(): Leadership | undefined;
}

export class DamagedBlockRepair {
  readonly #deps: DamagedBlockRepairDeps;
  /**
   * The key range of each damaged block that a read has found, but that is not yet recorded as damaged in the storage
   * engine's manifest.
   */
  readonly #unmarked = new Map<string, KeyRange>();
  /** Caches, for each damaged key range, the partitions that overlap it. */
  #partitionsOf = new WeakMap<KeyRange, readonly number[]>();
  #damaged = new Set<number>();
  #dueMs = 0;
  #isDropping = false;

  constructor(deps: DamagedBlockRepairDeps) {
    this.#deps = deps;
    deps.node.engine.parts.blocks.onDamage = (error) => this.#onDamage(error);
    this.#refreshDamaged();
  }

  has(partition: number): boolean {
    return this.#damaged.has(partition);
  }

  onSplit(): void {
    this.#partitionsOf = new WeakMap();
    this.#refreshDamaged();
  }

  tick({ handOvers, maintenance }: Leadership, nowMs: number): void {
    if (this.#isDropping || (this.#damaged.size === 0 && nowMs < this.#dueMs)) return;
    this.#refreshDamaged();
    const kept = new Set([...this.#damaged].filter((partition) => !maintenance.discardIfLed(partition)));
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + CHECK_INTERVAL_MS;
    if (this.#damaged.size > 0) handOvers.wake();
    if (!this.#deps.store.isStateLost) this.dropBlocks((partition) => !kept.has(partition));
  }

  /**
   * Starts dropping damaged blocks. A block is dropped only if `isDiscarded` is true for every local partition that may
   * have keys in it.
   */
  dropBlocks(isDiscarded: (partition: number) => boolean): void {
    const { engine, ports } = this.#deps.node;
    const ranges = damagedRanges(engine).filter((range) => this.#partitionsIn(range)?.every(isDiscarded) === true);
    if (ranges.length > 0 && !this.#isDropping) void runInBackground(ports.clock, this.#dropBlocks(ranges));
  }

  async #dropBlocks(ranges: readonly KeyRange[]): Promise<void> {
    const { store, node } = this.#deps;
    const { engine, ports, recordStore } = node;
    this.#isDropping = true;
    try {
      this.#refreshDamaged();
      // The damaged block may hold records of this node's replication state. If so, write their current values again
      // before the block is dropped. Otherwise older versions of those records, in other blocks, would become visible.
      if (ranges.some((range) => keyRangesOverlap(range, keyRangeOfBucket(REPLICATION_STATE_BUCKET))))
        store.rewriteState();
      this.#deps.placing.switches.markDamaged();
      if (!store.commit()) return;
      recordStore.writer.raiseLineageFloor();
      await discardDamagedRanges(engine, (range) => ranges.includes(range));
      ports.probe.reached('damage-given-up');
    } finally {
      this.#isDropping = false;
    }
  }

  /** Notes a damaged block in memory. This is called in the middle of a read, so it must not write to disk. */
  #onDamage(damage: DamageError): void {
    const { engine, ports } = this.#deps.node;
    const block = `${damage.path} ${damage.offset}`;
    if (this.#unmarked.has(block)) return;
    try {
      const range = engine.parts.compactor.rangeOfDamage(damage);
      if (range === undefined) return;
      this.#unmarked.set(block, range);
      const marked = markKeyRangeDamaged(engine, damage).finally(() => this.#unmarked.delete(block));
      void runInBackground(ports.clock, marked);
      for (const partition of this.#partitionsIn(range) ?? []) {
        this.#damaged.add(partition);
        this.#deps.leadership()?.handOvers.onDamage(partition);
      }
    } catch (failure) {
      // Ignore a disk error: the next read finds the damage again.
      if (!(failure instanceof DiskError)) throw failure;
    }
  }

  #refreshDamaged(): void {
    const ranges = [...damagedRanges(this.#deps.node.engine), ...this.#unmarked.values()];
    this.#damaged = new Set(ranges.flatMap((range) => this.#partitionsIn(range) ?? []));
  }

  /** The local partitions that may have keys in the range, or `undefined` if one of them has no other replica. */
  #partitionsIn(range: KeyRange): readonly number[] | undefined {
    const { store, node } = this.#deps;
    const partitions = this.#deps.partitions();
    const within =
      this.#partitionsOf.get(range) ??
      [...partitions.all()]
        .map(({ partition }) => partition)
        .filter((partition) => partitions.rangesOf(partition).some((own) => keyRangesOverlap(own, range)));
    this.#partitionsOf.set(range, within);
    // Select the partitions with a replica on this node. That includes a replica that the topology has moved elsewhere,
    // as long as its replication state is still stored here, because it is then still in use.
    const met = within.filter(
      (partition) => store.holds(partition) || partitions.replicasOf(partition).includes(node.identity.actor),
    );
    const isElsewhere = (partition: number): boolean =>
      partitions.countedOf(partition).some((actor) => actor !== node.identity.actor);
    return met.every(isElsewhere) ? met : undefined;
  }
}
