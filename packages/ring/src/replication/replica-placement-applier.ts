/**
 * Tells the replication protocol which nodes hold each partition's replicas, according to the newest topology. Along
 * with that list, it passes the replication state that this node has stored for the partition.
 *
 * A voting replica has no stored state in two cases, which the protocol treats alike: the ring is new, or the data was
 * written by a release without leader-based replication. Before such a replica is first given to the protocol, this
 * node hashes all its records once. Replicas whose hashes match do not need to be compared by Merkle tree.
 */
import { DiskError, Refusal } from '@torc/base/errors';
import type { PartitionStateAtStartup, Leadership } from '@torc/cluster/leadership';
import {
  EMPTY_REPLICA_STATE,
  RESTORED_REPLICA_STATE,
  type ReplicaConfiguration,
} from '@torc/cluster/replication/replica';
import type { Renumbering } from '@torc/cluster/replication/partition-split';
import { NO_TERM } from '@torc/cluster/replication/term';
import { placementClassIndexOf } from '@torc/cluster/ring/partition-number';
import { unshardedDatabases } from '@torc/cluster/topology/database-layout';
import { lastShardingLayoutSwitchOf } from '@torc/cluster/layout/change-state';
import { needsUnanimousVote, type Topology } from '@torc/cluster/topology/topology';
import { runInBackground } from '@torc/storage/background-errors';
import { STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS } from '@torc/storage/state-variable-ids';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { type LegacyRecordHashes, hashLegacyRecords } from './replica-store/legacy-record-hashes.ts';
import type { EngineReplicaStore } from './engine-replica-store.ts';
import { Partitions } from './partitions.ts';
import { nonEmptyDatabases, databasesWithOldShardingLayoutKeys } from './stray-keys.ts';
import { PersistedShardingLayoutSwitchState } from './persisted-sharding-layout-switch-state.ts';

export interface PlacementApplierDeps
  extends PickNodeDependencies<'clock' | 'probe' | 'ring' | 'recoveryStatus' | 'engine'> {
  /** Ends the terms of the partitions, splits them, and calls `renumber` once to switch to the new numbering. */
  split(renumbering: Renumbering, renumber: () => void): void;
  /** Called after the layout of an empty database has changed, so that its keys belong to other partitions. */
  onLayoutChange(): void;
}

const UNMARKED: PartitionStateAtStartup = { mark: { promised: NO_TERM, copy: RESTORED_REPLICA_STATE }, backlog: [] };

/**
 * How long a change of a partition's replicas, or a split, waits for running commands to finish. The wait is extended
 * while commits are slow, because an interrupted write has an unknown outcome.
 */
const DRAIN_MS = 500;

export class ReplicaPlacementApplier {
  partitions: Partitions;
  readonly switches: PersistedShardingLayoutSwitchState;
  readonly #deps: PlacementApplierDeps;
  #current: Topology;
  #placed: Topology | undefined;
  /** The topology whose layout of databases the stored keys are known to follow, if there is one. */
  #laidOut: Topology | undefined;
  #legacy: { readonly topology: Topology; readonly records: LegacyRecordHashes | undefined } | undefined;
  #isReading = false;
  #renumbersAtMs: number | undefined;
  /**
   * For each partition, the version of the newest replica list handled so far. That list has either been passed to the
   * replication protocol, or is waiting in `#draining` for running commands to finish.
   */
  readonly #numbers = new Map<number, number>();
  readonly #draining = new Map<number, { readonly placement: ReplicaConfiguration; readonly untilMs: number }>();

  constructor(deps: PlacementApplierDeps) {
    this.#deps = deps;
    this.switches = new PersistedShardingLayoutSwitchState(deps.engine);
    this.#current = deps.ring.topology;
    this.#laidOut = deps.engine.state(STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS) === 0 ? this.#current : undefined;
    this.partitions = new Partitions(this.#current);
  }

  /** Whether a change of a partition's replicas is pending. If so, call `place` in every event-loop turn. */
  get isWaiting(): boolean {
    return this.#placed !== undefined && (this.#draining.size > 0 || this.#placed !== this.#deps.ring.topology);
  }

  /**
   * Call when the replication protocol restarts. The next call of `place` then passes all partitions to the new
   * protocol instance.
   */
  reset(): void {
    this.#placed = undefined;
    this.#legacy = undefined;
    this.#numbers.clear();
    this.#draining.clear();
  }

  /** Marks as empty every local replica that can be rebuilt from another node. Used when the disk cannot be trusted. */
  forget(store: EngineReplicaStore): void {
    for (const partition of this.#shared())
      store.markPartition(partition, { promised: NO_TERM, copy: EMPTY_REPLICA_STATE });
    for (const { partition, placement } of this.partitions.all()) {
      if (placement.replicas.some(({ actor }) => actor === this.#deps.ring.actor)) continue;
      if (store.isStateLost || store.holds(partition)) store.drop(partition);
    }
  }

  /**
   * Whether a damaged block has destroyed the replication state, including the votes, of partitions that have other
   * replicas.
   */
  hasLostState(store: EngineReplicaStore): boolean {
    return store.isStateLost && this.#shared().length > 0;
  }

  /** The partitions that have a replica here and one elsewhere. */
  #shared(): number[] {
    this.#refreshPartitions();
    const { actor } = this.#deps.ring;
    return [...this.partitions.all()]
      .filter(
        ({ placement: { replicas } }) => replicas.length > 1 && replicas.some((replica) => replica.actor === actor),
      )
      .map(({ partition }) => partition);
  }

  place(leadership: Leadership, store: EngineReplicaStore): void {
    const { clock, ring } = this.#deps;
    this.#placeNewest(leadership, store);
    for (const [partition, { placement, untilMs }] of this.#draining) {
      const nowMs = clock.monotonicMs();
      // If the partition has moved back here while its old data is being deleted, wait for the deletion to finish.
      // Records written into that key range meanwhile would be miscounted.
      const comesBack = !store.holds(partition) && placement.replicas.some(({ node }) => node === ring.actor);
      if (comesBack && store.isDropping(partition)) {
        store.expediteDrops();
        continue;
      }
      if (!leadership.maintenance.drain(partition) && nowMs < untilMs + leadership.extraTimeoutMs) continue;
      this.#draining.delete(partition);
      leadership.place(partition, placement, undefined, nowMs);
    }
  }

  /** Durably stops all commands in the partitions of the running attempt. Returns false if that has failed. */
  freeze(leadership: Leadership): boolean {
    const { attempt } = this.partitions;
    if (attempt === undefined || !this.switches.freeze(attempt)) return false;
    this.#updateFreeze(leadership);
    return true;
  }

  #updateFreeze({ maintenance }: Leadership): void {
    const { partitions } = this;
    const isFrozen = partitions.attempt !== undefined && this.switches.isFrozenFor(partitions.attempt);
    const applies = isFrozen && !this.#deps.probe.planted('switch-without-freeze');
    maintenance.freeze((partition) => applies && partitions.isSwitching(partition));
  }

  /** Whether the newest topology assigns stored keys to other partitions, so that their terms must end at once. */
  #mustRenumber(): boolean {
    const [before, now] = [this.#current, this.#deps.ring.topology];
    if (now.partitionBits !== before.partitionBits || now.classes.length < before.classes.length) return true;
    return lastShardingLayoutSwitchOf(now)?.epoch !== lastShardingLayoutSwitchOf(before)?.epoch;
  }

  /** A switch raises the placement numbers of all partitions whose keys it changes, so the others can be kept. */
  #renumbering(): Renumbering {
    const next = new Partitions(this.#deps.ring.topology);
    const doublings = next.bits - this.partitions.bits;
    const kept = new Set<number>();
    for (const { partition, placement } of next.all())
      if (doublings === 0 && this.#numbers.get(partition) === placement.number) kept.add(partition);
    return { doublings, kept };
  }

  #refreshPartitions(): void {
    const { topology } = this.#deps.ring;
    if (this.#current === topology) return;
    const renumber = (): void => {
      this.#current = topology;
      this.partitions = new Partitions(topology);
    };
    const isSameLayout = unshardedDatabases(topology).join() === unshardedDatabases(this.#current).join();
    if (!this.#mustRenumber()) {
      renumber();
      if (!isSameLayout) this.#deps.onLayoutChange();
      return;
    }
    this.#renumbersAtMs = undefined;
    const renumbering = this.#renumbering();
    for (const partition of this.#numbers.keys()) {
      if (renumbering.kept.has(partition)) continue;
      this.#numbers.delete(partition);
      this.#draining.delete(partition);
    }
    this.#deps.split(renumbering, renumber);
  }

  #waitsToRenumber(leadership: Leadership): boolean {
    if (!this.#mustRenumber()) return false;
    const nowMs = this.#deps.clock.monotonicMs();
    this.#renumbersAtMs ??= nowMs + DRAIN_MS;
    return (
      !leadership.split.resign(this.#renumbering(), nowMs) && nowMs < this.#renumbersAtMs + leadership.extraTimeoutMs
    );
  }

  #placeNewest(leadership: Leadership, store: EngineReplicaStore): void {
    const { clock, ring, recoveryStatus } = this.#deps;
    const { actor, topology } = ring;
    if (this.#placed === topology || recoveryStatus.state !== 'sound' || this.hasLostState(store)) return;
    if (this.#waitsToRenumber(leadership)) return;
    this.#refreshPartitions();
    const isFirst = this.#placed === undefined;
    if (isFirst && !this.#hasLegacyHashes(store)) return;
    const knownClasses = this.#placed?.classes.length ?? 0;
    this.#placed = topology;
    this.#updateFreeze(leadership);
    for (const { partition, placement } of this.partitions.all()) {
      const { number, replicas } = placement;
      if (this.#numbers.get(partition) === number) continue;
      this.#numbers.set(partition, number);
      const nodes = replicas.map((replica) => ({ node: replica.actor, counts: replica.counted }));
      const next = { number, replicas: nodes, isUnanimous: needsUnanimousVote(placement) };
      // The partitions of a placement class that a running ring gains begin as in a new ring.
      if (placementClassIndexOf(partition) < knownClasses) {
        const untilMs = this.#draining.get(partition)?.untilMs ?? clock.monotonicMs() + DRAIN_MS;
        this.#draining.set(partition, { placement: next, untilMs });
        continue;
      }
      const own = replicas.find((replica) => replica.actor === actor);
      const isHeld = own?.rebuilding === false;
      const found = store.found(partition) ?? (isHeld ? UNMARKED : undefined);
      // Treat the replica as usable if it is marked as empty but is the partition's only voting replica. There is no
      // other replica to rebuild it from, so the node serves whatever data is left after a start with `--salvage`.
      const isAll = replicas.every((one) => one.counted === (one === own)) && found?.mark.copy.state === 'empty';
      leadership.place(partition, next, this.#withLegacyHash(partition, isAll ? UNMARKED : found), clock.monotonicMs());
      // Delete a replica that moved to another node while this node was down.
      if (own === undefined && store.holds(partition)) store.drop(partition);
    }
    this.#legacy = undefined;
    this.#removeStrayKeys(leadership, store);
  }

  /**
   * Rebuilds the local replicas that may have stray keys (`stray-keys.ts`), and deletes those of other partitions. A
   * disk that has missed a switch may also lack keys, so all its replicas are rebuilt.
   */
  #removeStrayKeys(leadership: Leadership, store: EngineReplicaStore): void {
    const { engine, probe, ring } = this.#deps;
    const [before, now] = [this.#laidOut, this.#current];
    const last = lastShardingLayoutSwitchOf(now);
    const isOutdated = last !== undefined && !this.switches.apply(last) && !probe.planted('switch-keeps-outdated-disk');
    const stray =
      before === undefined || isOutdated
        ? nonEmptyDatabases(engine, now)
        : databasesWithOldShardingLayoutKeys(engine, before, now);
    this.#laidOut = now;
    if (before !== undefined && stray.length === 0 && !isOutdated) return;
    for (const { partition, placement } of this.partitions.all()) {
      const mayHaveStray = stray.some((db) => this.partitions.spans(partition, db));
      const isOwn = store.holds(partition) || placement.replicas.some(({ actor }) => actor === ring.actor);
      const hasOther = placement.replicas.some(({ actor, counted }) => counted && actor !== ring.actor);
      if (!isOwn && mayHaveStray) store.drop(partition);
      else if (isOwn && hasOther && (mayHaveStray || isOutdated)) leadership.maintenance.discard(partition);
    }
    engine.setStatesLater([[STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS, 0]], (isDurable) => {
      if (!isDurable) this.#laidOut = before;
    });
  }

  #withLegacyHash(partition: number, found: PartitionStateAtStartup | undefined): PartitionStateAtStartup | undefined {
    const base = found?.mark.copy.state === 'old' ? this.#legacy?.records?.baseOf(partition) : undefined;
    return found === undefined || base === undefined ? found : { ...found, base };
  }

  /**
   * A replica without stored replication state needs a hash of its records before it can take part in replication.
   * Returns whether all such hashes have been computed. If not, starts computing them.
   */
  #hasLegacyHashes(store: EngineReplicaStore): boolean {
    if (this.#legacy?.topology === this.#current) return true;
    const { ring } = this.#deps;
    for (const { partition, placement } of this.partitions.all()) {
      // A partition with a single replica needs no hash of its records, because there is no other replica to compare it
      // with. Not hashing also avoids a pause when a standalone node is converted to a single-member ring.
      if (placement.replicas.length === 1) continue;
      if (!placement.replicas.some(({ actor }) => actor === ring.actor) || !store.isOld(partition)) continue;
      if (!this.#isReading) void runInBackground(this.#deps.clock, this.#read());
      return false;
    }
    return true;
  }

  async #read(): Promise<void> {
    this.#isReading = true;
    const [topology, partitions] = [this.#current, this.partitions];
    try {
      // Defer reading the records. The read commits the pending log batch, which must not happen during a call from the
      // replication protocol.
      await Promise.resolve();
      this.#legacy = { topology, records: await hashLegacyRecords(this.#deps.engine, partitions) };
    } catch (error) {
      // Ignore disk errors: the next call of `place` retries the read.
      if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
    } finally {
      this.#isReading = false;
    }
  }
}
