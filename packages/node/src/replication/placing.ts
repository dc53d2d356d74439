/**
 * Tells the replication protocol which nodes hold each partition's replicas, according to the newest topology. Along
 * with that list, it passes the replication state that this node has stored for the partition.
 *
 * A voting replica has no stored state in two cases, which the protocol treats alike: the ring is new, or the data was
 * written by a release without leader-based replication. Before such a replica is first given to the protocol, this
 * node hashes all its records once. Replicas whose hashes match do not need to be compared by Merkle tree.
 */
import { DiskError, Refusal } from '@torc/base/errors';
import type { StoredPartition, Leadership } from '@torc/cluster/leadership';
import { EMPTY_COPY, OLD_COPY, type Placement } from '@torc/cluster/replication/replica';
import { NO_TERM } from '@torc/cluster/replication/term';
import { classIndexOf } from '@torc/cluster/ring/partition-number';
import { unshardedDatabases } from '@torc/cluster/topology/database-layout';
import { lastSwitchOf } from '@torc/cluster/topology/layout-changes';
import { isUnanimous, type Topology } from '@torc/cluster/topology/topology';
import { runAside } from '@torc/storage/run-aside';
import { STATE_STRAY_KEYS } from '@torc/storage/state-names';
import type { Needs } from '../shared-parts.ts';
import { type OldRecords, readOldRecords } from './copies/old-records.ts';
import type { EngineCopies } from './engine-copies.ts';
import { Partitions } from './partitions.ts';
import { nonEmptyDatabases, strayDatabases } from './stray-keys.ts';
import { SwitchRecord } from './switch-record.ts';

export interface PlacingParts extends Needs<'clock' | 'probe' | 'ring' | 'recoveryStatus' | 'engine'> {
  /** Splits all partitions `times` times, which may be 0, and calls `renumber` once to switch to the new numbering. */
  split(times: number, renumber: () => void): void;
  /** Called after the layout of an empty database has changed, so that its keys belong to other partitions. */
  onLayoutChange(): void;
}

const UNMARKED: StoredPartition = { mark: { promised: NO_TERM, copy: OLD_COPY }, backlog: [] };

/** The longest time that a change of a partition's replicas, or a split, waits for running commands to finish. */
const DRAIN_MS = 500;

export class Placing {
  partitions: Partitions;
  readonly switches: SwitchRecord;
  readonly #parts: PlacingParts;
  #looked: Topology;
  #placed: Topology | undefined;
  /** The topology whose layout of databases the stored keys are known to follow, if there is one. */
  #laidOut: Topology | undefined;
  #old: { readonly topology: Topology; readonly records: OldRecords | undefined } | undefined;
  #isReading = false;
  #renumbersAtMs: number | undefined;
  /**
   * For each partition, the version of the newest replica list handled so far. That list has either been passed to the
   * replication protocol, or is waiting in `#draining` for running commands to finish.
   */
  readonly #numbers = new Map<number, number>();
  readonly #draining = new Map<number, { readonly placement: Placement; readonly untilMs: number }>();

  constructor(parts: PlacingParts) {
    this.#parts = parts;
    this.switches = new SwitchRecord(parts.engine);
    this.#looked = parts.ring.topology;
    this.#laidOut = parts.engine.state(STATE_STRAY_KEYS) === 0 ? this.#looked : undefined;
    this.partitions = new Partitions(this.#looked);
  }

  /** Whether a change of a partition's replicas is pending. If so, call `place` in every event-loop turn. */
  get isWaiting(): boolean {
    return this.#placed !== undefined && (this.#draining.size > 0 || this.#placed !== this.#parts.ring.topology);
  }

  /**
   * Call when the replication protocol restarts. The next call of `place` then passes all partitions to the new
   * protocol instance.
   */
  reset(): void {
    this.#placed = undefined;
    this.#old = undefined;
    this.#numbers.clear();
    this.#draining.clear();
  }

  /** Marks as empty every local replica that can be rebuilt from another node. Used when the disk cannot be trusted. */
  forget(copies: EngineCopies): void {
    for (const partition of this.#shared()) copies.markPartition(partition, { promised: NO_TERM, copy: EMPTY_COPY });
    for (const { partition, placement } of this.partitions.all()) {
      if (placement.replicas.some(({ actor }) => actor === this.#parts.ring.actor)) continue;
      if (copies.areMarksLost || copies.holds(partition)) copies.drop(partition);
    }
  }

  /**
   * Whether a damaged block has destroyed the replication state, including the votes, of partitions that have other
   * replicas.
   */
  lacksMarks(copies: EngineCopies): boolean {
    return copies.areMarksLost && this.#shared().length > 0;
  }

  /** The partitions that have a replica here and one elsewhere. */
  #shared(): number[] {
    this.#look();
    const { actor } = this.#parts.ring;
    return [...this.partitions.all()]
      .filter(
        ({ placement: { replicas } }) => replicas.length > 1 && replicas.some((replica) => replica.actor === actor),
      )
      .map(({ partition }) => partition);
  }

  place(leadership: Leadership, copies: EngineCopies): void {
    const { clock, ring } = this.#parts;
    this.#placeNewest(leadership, copies);
    for (const [partition, { placement, untilMs }] of this.#draining) {
      const nowMs = clock.monotonicMs();
      // If the partition has moved back here while its old data is being deleted, wait for the deletion to finish.
      // Records written into that key range meanwhile would be miscounted.
      const comesBack = !copies.holds(partition) && placement.replicas.some(({ node }) => node === ring.actor);
      if (comesBack && copies.isDropping(partition)) continue;
      if (!leadership.maintenance.drain(partition) && nowMs < untilMs) continue;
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
    const applies = isFrozen && !this.#parts.probe.planted('switch-without-freeze');
    maintenance.freeze((partition) => applies && partitions.isSwitching(partition));
  }

  /** Whether the newest topology assigns stored keys to other partitions, so that all terms must end at once. */
  #mustRenumber(): boolean {
    const [before, now] = [this.#looked, this.#parts.ring.topology];
    if (now.partitionBits !== before.partitionBits || now.classes.length < before.classes.length) return true;
    return lastSwitchOf(now)?.epoch !== lastSwitchOf(before)?.epoch;
  }

  #look(): void {
    const { topology } = this.#parts.ring;
    if (this.#looked === topology) return;
    const doublings = topology.partitionBits - this.partitions.bits;
    const renumber = (): void => {
      this.#looked = topology;
      this.partitions = new Partitions(topology);
    };
    const isSameLayout = unshardedDatabases(topology).join() === unshardedDatabases(this.#looked).join();
    if (!this.#mustRenumber()) {
      renumber();
      if (!isSameLayout) this.#parts.onLayoutChange();
      return;
    }
    this.#renumbersAtMs = undefined;
    this.#numbers.clear();
    this.#draining.clear();
    this.#parts.split(doublings, renumber);
  }

  #waitsToRenumber(leadership: Leadership): boolean {
    if (!this.#mustRenumber()) return false;
    const nowMs = this.#parts.clock.monotonicMs();
    this.#renumbersAtMs ??= nowMs + DRAIN_MS;
    return !leadership.split.resign(nowMs) && nowMs < this.#renumbersAtMs;
  }

  #placeNewest(leadership: Leadership, copies: EngineCopies): void {
    const { clock, ring, recoveryStatus } = this.#parts;
    const { actor, topology } = ring;
    if (this.#placed === topology || recoveryStatus.state !== 'sound' || this.lacksMarks(copies)) return;
    if (this.#waitsToRenumber(leadership)) return;
    this.#look();
    const isFirst = this.#placed === undefined;
    if (isFirst && !this.#hasRead(copies)) return;
    const knownClasses = this.#placed?.classes.length ?? 0;
    this.#placed = topology;
    this.#updateFreeze(leadership);
    for (const { partition, placement } of this.partitions.all()) {
      const { number, replicas } = placement;
      if (this.#numbers.get(partition) === number) continue;
      this.#numbers.set(partition, number);
      const nodes = replicas.map((replica) => ({ node: replica.actor, counts: replica.counted }));
      const next = { number, replicas: nodes, isUnanimous: isUnanimous(placement) };
      // The partitions of a placement class that a running ring gains begin as in a new ring.
      if (classIndexOf(partition) < knownClasses) {
        const untilMs = this.#draining.get(partition)?.untilMs ?? clock.monotonicMs() + DRAIN_MS;
        this.#draining.set(partition, { placement: next, untilMs });
        continue;
      }
      const own = replicas.find((replica) => replica.actor === actor);
      // Delete a replica that moved to another node while this node was down.
      if (own === undefined && copies.holds(partition)) copies.drop(partition);
      const isHeld = own?.rebuilding === false;
      const found = copies.found(partition) ?? (isHeld ? UNMARKED : undefined);
      // Treat the replica as usable if it is marked as empty but is the partition's only voting replica. There is no
      // other replica to rebuild it from, so the node serves whatever data is left after a start with `--salvage`.
      const isAll = replicas.every((one) => one.counted === (one === own)) && found?.mark.copy.state === 'empty';
      leadership.place(partition, next, this.#based(partition, isAll ? UNMARKED : found), clock.monotonicMs());
    }
    this.#old = undefined;
    this.#removeStrayKeys(leadership, copies);
  }

  /**
   * Rebuilds the local replicas that may have stray keys (`stray-keys.ts`), and deletes those of other partitions. A
   * disk that has missed a switch may also lack keys, so all its replicas are rebuilt.
   */
  #removeStrayKeys(leadership: Leadership, copies: EngineCopies): void {
    const { engine, probe, ring } = this.#parts;
    const [before, now] = [this.#laidOut, this.#looked];
    const last = lastSwitchOf(now);
    const isOutdated = last !== undefined && !this.switches.apply(last) && !probe.planted('switch-keeps-outdated-disk');
    const stray =
      before === undefined || isOutdated ? nonEmptyDatabases(engine, now) : strayDatabases(engine, before, now);
    this.#laidOut = now;
    if (before !== undefined && stray.length === 0 && !isOutdated) return;
    for (const { partition, placement } of this.partitions.all()) {
      const mayHaveStray = stray.some((db) => this.partitions.spans(partition, db));
      const isOwn = copies.holds(partition) || placement.replicas.some(({ actor }) => actor === ring.actor);
      const hasOther = placement.replicas.some(({ actor, counted }) => counted && actor !== ring.actor);
      if (!isOwn && mayHaveStray) copies.drop(partition);
      else if (isOwn && hasOther && (mayHaveStray || isOutdated)) leadership.maintenance.discard(partition);
    }
    engine.setStatesLater([[STATE_STRAY_KEYS, 0]], (isDurable) => {
      if (!isDurable) this.#laidOut = before;
    });
  }

  #based(partition: number, found: StoredPartition | undefined): StoredPartition | undefined {
    const base = found?.mark.copy.state === 'old' ? this.#old?.records?.baseOf(partition) : undefined;
    return found === undefined || base === undefined ? found : { ...found, base };
  }

  /**
   * A replica without stored replication state needs a hash of its records before it can take part in replication.
   * Returns whether all such hashes have been computed. If not, starts computing them.
   */
  #hasRead(copies: EngineCopies): boolean {
    if (this.#old?.topology === this.#looked) return true;
    const { ring } = this.#parts;
    for (const { partition, placement } of this.partitions.all()) {
      // A partition with a single replica needs no hash of its records, because there is no other replica to compare it
      // with. Not hashing also avoids a pause when a standalone node is converted to a single-member ring.
      if (placement.replicas.length === 1) continue;
      if (!placement.replicas.some(({ actor }) => actor === ring.actor) || !copies.isOld(partition)) continue;
      if (!this.#isReading) void runAside(this.#parts.clock, this.#read());
      return false;
    }
    return true;
  }

  async #read(): Promise<void> {
    this.#isReading = true;
    const [topology, partitions] = [this.#looked, this.partitions];
    try {
      // Defer reading the records. The read commits the pending log batch, which must not happen during a call from the
      // replication protocol.
      await Promise.resolve();
      this.#old = { topology, records: await readOldRecords(this.#parts.engine, partitions) };
    } catch (error) {
      // Ignore disk errors: the next call of `place` retries the read.
      if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
    } finally {
      this.#isReading = false;
    }
  }
}
