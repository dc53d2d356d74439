/**
 * Checks that replicas move safely between members. It inspects the data that the members actually store, not their
 * status reports.
 *
 * A partition's home members are those that are planned to hold its replicas while all members are up. The rules:
 *
 * 1. One topology update adds, promotes or drops at most one replica of a partition. It never reduces the number of
 *    replicas below the number of home members.
 * 2. A partition's replica set changes only after a majority of its replicas has caught up with the previous change.
 * 3. A replica counts towards quorums only once it has a copy of the data.
 * 4. After all faults are healed, every partition is on its home members, and no member has records of a partition that
 *    it does not replicate.
 * 5. If a membership change does not overlap with another one, the number of replicas that it copies is at most 1.1
 *    times the planned number. Replicas that move back from temporary stand-in members are not counted.
 * 6. When a partition is split, both halves keep its replicas, and the version number of their replica set exceeds all
 *    earlier ones.
 * 7. When a change of the replication factor is done, every partition has as many voting replicas as home members.
 */
import { asciiBytes } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { ringPositionOf } from '@torc/base/position';
import type { ReplicaStateForPartitionRecovery } from '@torc/cluster/replication/recovery-plan';
import {
  leavingMemberOf,
  unfinishedMemberChanges,
  unfinishedReplicationChange,
} from '@torc/cluster/moves/unfinished-member-changes';
import { childPartitionsOf } from '@torc/cluster/ring/doubling';
import { placementClassIndexOf } from '@torc/cluster/ring/partition-number';
import { lastShardingLayoutSwitchOf } from '@torc/cluster/layout/change-state';
import { outgoingReplicaOf } from '@torc/cluster/topology/replica-edits';
import { needsUnanimousVote, memberOf, type PartitionPlacement, type Topology } from '@torc/cluster/topology/topology';
import { forEachRecordSync } from '@torc/ring/replication/replica-store/record-scan';
import { Partitions } from '@torc/ring/replication/partitions';
import type { RingMember } from '@torc/control/member';
import type { DbAndKey } from './buckets.ts';
import type { SimMember } from './sim-member.ts';

/**
 * Time allowed for leaders elected under a partition's old replica set to step down, after the members have learned of
 * the new set.
 */
const SETTLED_MS = 2000;

export interface PlacementCheckerDependencies {
  members(): readonly SimMember[];
  nowMs(): number;
  reportViolation(what: string): void;
}

export class PlacementChecker {
  readonly #world: PlacementCheckerDependencies;
  #partitions: Partitions;
  #first: ReadonlyMap<number, PartitionPlacement>;
  /**
   * Tracks how many replicas the current membership change planned to copy, and how many it has copied. Undefined if
   * another change overlapped with it. Used to check rule 5 in the file header.
   */
  #copyBudget: { readonly homes: string; readonly id: number; planned: number; copied: number } | undefined;
  #newest: Topology;
  /** The time of each partition's last replica change. */
  #movedMs = new Map<number, number>();

  constructor(first: Topology, world: PlacementCheckerDependencies) {
    this.#world = world;
    this.#partitions = new Partitions(first);
    this.#first = placementsOf(first);
    this.#newest = first;
  }

  /**
   * Checks how a new topology changes the partitions' replicas. Called when a member has adopted the topology, before
   * the member acts on it.
   */
  checkTopology(topology: Topology): void {
    if (topology.epoch <= this.#newest.epoch) return;
    const doublings = topology.partitionBits - this.#newest.partitionBits;
    const before = halved(placementsOf(this.#newest), doublings);
    const isNext = topology.epoch === this.#newest.epoch + 1;
    const previous = this.#newest;
    this.#newest = topology;
    this.#partitions = new Partitions(topology);
    if (doublings > 0) this.#onSplit(before, doublings, isNext);
    // The switch of a layout may end the term of every leader.
    if (
      lastShardingLayoutSwitchOf(topology)?.epoch !== lastShardingLayoutSwitchOf(previous)?.epoch ||
      topology.classes.length !== previous.classes.length
    )
      for (const { partition } of this.#partitions.all()) this.#movedMs.set(partition, this.#world.nowMs());
    this.#updateCopyBudget(previous, topology);
    if (isNext) this.#checkReplicationChange(previous, topology);
    for (const [partition, now] of placementsOf(topology)) {
      const last = before.get(partition) ?? now;
      if (textOf(last) === textOf(now)) continue;
      const home = this.#homeOf(partition);
      const isForced = countedOf(last).length === 2 && dropped(last, now).some((actor) => isGivenUp(previous, actor));
      const fault =
        isNext && !isForced && !needsUnanimousVote(now)
          ? (faultOfSize(topology, last, now, home) ??
            this.#faultOfStep(partition, last, now) ??
            this.#faultOfCopying(last, now, home))
          : undefined;
      if (fault !== undefined)
        this.#world.reportViolation(`partition ${partition}, ${textOf(last)} to ${textOf(now)}: ${fault}`);
      this.#movedMs.set(partition, this.#world.nowMs());
    }
  }

  /**
   * Returns the time since which the key's replicas have been unchanged. Returns undefined if they changed very
   * recently, or if some member has not seen the change.
   */
  settledSinceMs({ db, key }: DbAndKey): number | undefined {
    const partition = this.#partitions.at(db, ringPositionOf(asciiBytes(key), 0, key.length)) ?? 0;
    const movedMs = this.#movedMs.get(partition);
    if (movedMs === undefined) return 0;
    const { placementClass, index } = this.#partitions.nameOf(partition);
    const at = ({ classes }: Topology): string | undefined => {
      const placement = classes.find(({ name }) => name === placementClass)?.placements[index];
      return placement && textOf(placement);
    };
    const knows = ({ leaders, ring }: RingMember): boolean =>
      leaders.partitions.bits === this.#partitions.bits &&
      leaders.partitions.at(db, 0) === this.#partitions.at(db, 0) &&
      at(ring.topology) === at(this.#newest);
    const isKnown = this.#world.members().every(({ member }) => !member || knows(member));
    return isKnown && this.#world.nowMs() - movedMs >= SETTLED_MS ? movedMs : undefined;
  }

  /**
   * Checks the final placement of replicas (rule 4 of the file header). Reports each partition whose replicas are not
   * on their planned members. Also reports each member that still has records of a partition that it does not
   * replicate. All members must be running.
   */
  checkFinalPlacement(): string[] {
    return [...placementsOf(this.#newest)].flatMap(([partition, now]) => {
      const home = this.#homeOf(partition).join(' ');
      if (textOf(now) !== home) return [`partition ${partition} is on actors ${textOf(now)} instead of ${home}`];
      return this.#world
        .members()
        .filter(
          (member) => !now.replicas.some(({ actor }) => actor === member.actor) && this.#hasAny(member, partition),
        )
        .map(({ id }) => `${id} has keys of partition ${partition}, but is not one of its replicas`);
    });
  }

  /**
   * Checks a split of the partitions against rule 6 of the file header: each partition must keep its replicas, and the
   * version number of its replica set must increase. Also records the split as a replica move of every partition,
   * because both end the term of a partition's leader.
   */
  #onSplit(before: ReadonlyMap<number, PartitionPlacement>, doublings: number, isNext: boolean): void {
    this.#first = halved(this.#first, doublings);
    this.#movedMs = new Map([...before.keys()].map((partition) => [partition, this.#world.nowMs()]));
    for (const [partition, now] of isNext ? placementsOf(this.#newest) : []) {
      const ofClass = [...before].filter(
        ([other]) => placementClassIndexOf(other) === placementClassIndexOf(partition),
      );
      const isAbove = ofClass.every(([, { number }]) => number < now.number);
      if (!isAbove || textOf(now) !== textOf(before.get(partition) as PartitionPlacement))
        this.#world.reportViolation(
          `partition ${partition} has the wrong placement after a split: ${textOf(now)}, number ${now.number}`,
        );
    }
  }

  #checkReplicationChange(previous: Topology, topology: Topology): void {
    const id = unfinishedReplicationChange(previous)?.id;
    if (topology.changes?.find((change) => change.id === id)?.state !== 'done') return;
    for (const [partition, now] of placementsOf(topology)) {
      if (countedOf(now).length !== this.#homeOf(partition).length)
        this.#world.reportViolation(`change ${id} is done, but partition ${partition} is on actors ${textOf(now)}`);
    }
  }

  #hasAny({ running }: SimMember, partition: number): boolean {
    let records = 0;
    try {
      forEachRecordSync(running.node.engine, this.#partitions.rangesOf(partition), () => (records += 1));
    } catch (error) {
      // The scan hit a corrupt table block, which may hold only keys of a neighbouring partition. For now, report that
      // the partition still has records. The engine will discard the block, so a later scan gives a definite answer.
      if (!(error instanceof DamageError)) throw error;
      return true;
    }
    return records > 0;
  }

  #homeOf(partition: number): readonly number[] {
    const { placementClass, index } = this.#partitions.nameOf(partition);
    const stored = this.#newest.classes.find(({ name }) => name === placementClass)?.homes?.[index];
    return stored ?? countedOf(this.#first.get(partition) as PartitionPlacement);
  }

  #updateCopyBudget(previous: Topology, topology: Topology): void {
    const homes = JSON.stringify(topology.classes.map((placed) => placed.homes));
    const [change, ...others] = unfinishedMemberChanges(topology);
    if (change === undefined || homes !== this.#copyBudget?.homes) this.#copyBudget = undefined;
    const isNew = change !== undefined && previous.changes?.some(({ id }) => id === change.id) !== true;
    if (isNew && others.length === 0) this.#copyBudget = { homes, id: change.id, planned: change.replicas, copied: 0 };
  }

  /**
   * Checks that a membership change copies at most 1.1 times as many replicas as planned (rule 5 of the file header).
   * Returns the violation, if any.
   */
  #faultOfCopying(last: PartitionPlacement, now: PartitionPlacement, home: readonly number[]): string | undefined {
    const allowance = this.#copyBudget;
    if (allowance === undefined) return undefined;
    allowance.planned += dropped(last, now).filter((actor) => home.includes(actor)).length;
    allowance.copied += dropped(now, last).filter((actor) => home.includes(actor)).length;
    const { id, copied, planned } = allowance;
    return copied > 1.1 * planned
      ? `change ${id} has copied ${copied} replicas, but planned only ${planned}`
      : undefined;
  }

  #faultOfStep(partition: number, last: PartitionPlacement, now: PartitionPlacement): string | undefined {
    const counted = countedOf(last);
    // The loss of a disk undoes the previous step at once, which introduces no further set of replicas.
    const isUndone = countedOf(now).some((actor) => actor === outgoingReplicaOf(last));
    if (isUndone && now.replicas.some(({ rebuilding }) => rebuilding)) return undefined;
    const behind = counted.filter((actor) => {
      const report = this.#reportOf(actor, partition);
      return report?.state === 'whole' && report.position.term.placement < last.number;
    });
    if (2 * behind.length >= counted.length) return `no leader has served under placement ${last.number}`;
    const added = countedOf(now).find((actor) => !counted.includes(actor));
    const isEmpty = added !== undefined && this.#reportOf(added, partition)?.state === 'empty';
    return isEmpty ? `actor ${added} counts towards quorums before it has the data` : undefined;
  }

  /**
   * Returns the state of the partition's replica on the member with numeric id `actor`. Returns undefined if the member
   * is not running, or if its disk has lost data since the partition's replicas last changed.
   */
  #reportOf(actor: number, partition: number): ReplicaStateForPartitionRecovery | undefined {
    const sim = this.#world.members().find((member) => member.actor === actor);
    if (sim === undefined || sim.lostAtMs >= (this.#movedMs.get(partition) ?? 0)) return undefined;
    const leaders = sim.member?.leaders;
    return leaders?.partitions.bits === this.#partitions.bits
      ? leaders.trusted?.maintenance.reportOf(partition)
      : undefined;
  }
}

/**
 * Checks that one topology update changes at most one replica of the partition, and keeps enough replicas (rule 1 of
 * the file header). Returns the violation, if any. They are counted by host, so moving a replica between two members on
 * the same host does not change the count.
 */
function faultOfSize(
  topology: Topology,
  last: PartitionPlacement,
  now: PartitionPlacement,
  home: readonly number[],
): string | undefined {
  const filled = countedOf(now).filter((actor) => !countedOf(last).includes(actor));
  const steps = dropped(last, now).length + dropped(now, last).length + filled.length;
  if (steps > 1 || now.replicas.length > countedOf(now).length + 1) return 'two steps at once';
  const hostsOf = (placement: PartitionPlacement): number =>
    new Set(countedOf(placement).map((actor) => memberOf(topology, actor)?.host)).size;
  return hostsOf(now) < Math.min(hostsOf(last), home.length) ? 'too few copies' : undefined;
}

function dropped(last: PartitionPlacement, now: PartitionPlacement): number[] {
  return last.replicas.map(({ actor }) => actor).filter((actor) => !now.replicas.some((one) => one.actor === actor));
}

function isGivenUp(topology: Topology, actor: number): boolean {
  return unfinishedMemberChanges(topology).some(
    (change) => change.isDead && leavingMemberOf(topology, change)?.actor === actor,
  );
}

function halved(
  placements: ReadonlyMap<number, PartitionPlacement>,
  doublings: number,
): Map<number, PartitionPlacement> {
  return new Map(
    [...placements].flatMap(([whole, placement]) =>
      childPartitionsOf(whole, doublings).map((part) => [part, placement] as const),
    ),
  );
}

function placementsOf(topology: Topology): Map<number, PartitionPlacement> {
  return new Map([...new Partitions(topology).all()].map(({ partition, placement }) => [partition, placement]));
}

function countedOf({ replicas }: PartitionPlacement): number[] {
  return replicas.filter(({ counted }) => counted).map(({ actor }) => actor);
}

function textOf({ replicas }: PartitionPlacement): string {
  return replicas.map(({ actor, counted }) => (counted ? actor : `(${actor})`)).join(' ');
}
