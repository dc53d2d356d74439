/**
 * Computes the next step of each replica move (`docs/internals/moves.md`). The step is a pure function of the topology,
 * the members that are down, and the members' reports. There is no other state, so any node can continue another node's
 * work.
 *
 * The diagram shows a replica moving from node C to node S. In parentheses, S does not count towards majorities yet.
 *
 * ```
 *   A B C ──add──▶ A B C (S) ──count──▶ A B C S ──drop──▶ A B S
 * ```
 *
 * 1. A step changes one replica of a partition, and only after a leader has become active under the current replica
 *    set. Two replica sets that are in use at the same time therefore differ by only one replica, so their majorities
 *    overlap.
 * 2. A new replica counts towards majorities only once it has caught up with that leader.
 * 3. A caught-up replica is dropped only if all remaining replicas are caught up, and any other voting replica only if
 *    a majority of them is.
 * 4. Each step decides afresh which replica to drop. This undoes a move that is no longer needed or whose destination
 *    has failed.
 * 5. If one of only two replicas is dead, it is dropped without waiting for a leader. The surviving replica must
 *    already have been a leader or follower under the current replica set. This is safe because the survivor is part of
 *    every majority.
 * 6. After the replicas of a lost data centre are forcibly removed, the only allowed step is to record that a new
 *    leader is active (`fence.ts`).
 * 7. A caught-up replica that would leave only two first stops counting, and is dropped in the next step. Until a
 *    leader has served with the two, the latest writes may be on it and on only one of them.
 */
import { assert } from '@torc/base/assert';
import { pendingShardingLayoutSwitchOf, hasShardingLayoutStagingClass } from '../layout/change-state.ts';
import { databaseToShardBeforeMoves } from '../layout/steps.ts';
import type { MemberChange } from '../topology/member-change.ts';
import type { ReplicaEdit } from '../topology/replica-edits.ts';
import { needsUnanimousVote, type Member, type PartitionPlacement, type Topology } from '../topology/topology.ts';
import {
  type PlacementClassTargetReplicas,
  replicaSpreadPenalty,
  type TargetPlacement,
} from '../placement/target-placement.ts';
import {
  concernsWholeRing,
  deadLeavingMembers,
  unfinishedMemberChanges,
  unfinishedReplicationChange,
  affectedMembersOf,
} from './unfinished-member-changes.ts';
import type { MemberAvailability } from './availability-tracker.ts';

/** Maximum number of replicas that are being copied at the same time in the whole ring. */
export const MAX_CONCURRENT_REPLICA_REBUILDS = 16;

/**
 * Maximum number of partitions whose replicas are reordered in one topology update. Each reordering causes a leader
 * election in that partition.
 */
const MAX_REORDERED = 32;

/**
 * The minimum replica count at which a failed replica can be rebuilt on a substitute node. With fewer replicas, losing
 * one leaves no majority, and therefore no leader to copy the data from.
 */
const MIN_REPLICAS_TO_USE_SPARE_NODE = 3;

/**
 * How much free disk space a member has. With `little`, it gets no new replicas. With `none`, replica transfers to it
 * that are in progress are also aborted.
 */
export type FreeSpaceLevel = 'enough' | 'little' | 'none';

/**
 * A partition leader's report on which replicas are caught up. `placement` is the version number of the replica set
 * that the leader is currently using.
 */
export interface CaughtUpReplicasReport {
  readonly placement: number;
  /** The leader and its caught-up followers, whether or not they count towards majorities. */
  readonly caughtUp: readonly number[];
}

export interface MemberDiskAndReplicaReports {
  /** The free disk space of each member that replied. */
  readonly rooms: ReadonlyMap<number, FreeSpaceLevel>;
  served(placementClass: string, partition: number): CaughtUpReplicasReport | undefined;
  /**
   * Returns the version number of the newest replica set of this partition in which the member `actor` has acted as
   * leader or follower with a complete replica.
   */
  reached?(at: PartitionRef, actor: number): number | undefined;
}

/** Planted bugs: the simulator can disable these rules to verify that its checkers detect the consequences. */
export interface SimulatorPlantedReplicaMoveBugs {
  readonly countsUnfilled?: boolean;
  readonly stepsUnserved?: boolean;
  readonly stepsTwice?: boolean;
  readonly dropsAllSurplus?: boolean;
  readonly dropsThirdAtOnce?: boolean;
}

export interface ReplicaMovePlanningInputs extends MemberAvailability {
  readonly topology: Topology;
  readonly targetPlacement: TargetPlacement;
  /** Limit on concurrent copies. Default: `MAX_CONCURRENT_REPLICA_REBUILDS`. */
  readonly maxRebuilds?: number;
  readonly flaws?: SimulatorPlantedReplicaMoveBugs;
}

export interface PartitionRef {
  readonly placementClass: string;
  readonly partition: number;
}

/**
 * The inputs for choosing replica moves: the ring's current state (`ReplicaMovePlanningInputs`), plus some values
 * derived from it.
 */
interface MoveContext extends ReplicaMovePlanningInputs {
  readonly members: ReadonlyMap<number, Member>;
  readonly dead: readonly number[];
  /** Whether a paused membership change blocks replica moves to or from this member. */
  readonly isPaused: (actor: number) => boolean;
  /** The members that paused changes name. Unlike a pause of the whole ring, this also keeps them from being spares. */
  readonly pausedMembers: ReadonlySet<number>;
  /** The open change of the replication factor, if there is one. */
  readonly factorChange: MemberChange | undefined;
}

interface Unsettled {
  readonly at: PartitionRef;
  readonly placement: PartitionPlacement;
  readonly actors: readonly number[];
  readonly classTargets: PlacementClassTargetReplicas;
  readonly home: readonly number[];
  /** The number of replicas that the partition should have for now. */
  readonly size: number;
  /** The newly added replica, which does not count towards majorities yet. */
  readonly added: number | undefined;
  /** Whether a replica must be dropped before another can be added. */
  readonly hasSurplus: boolean;
}

type Reported = Unsettled & Pick<CaughtUpReplicasReport, 'caughtUp'>;

/**
 * Returns the partitions whose replicas may need to change, and whose leaders must therefore be asked for a report.
 * Partitions with a move in progress come first.
 */
export function partitionsThatMayNeedMoves(situation: ReplicaMovePlanningInputs): PartitionRef[] {
  return unsettledOf(moveContextOf(situation))
    .sort((a, b) => Number(isMoving(b)) - Number(isMoving(a)))
    .map(({ at }) => at);
}

/** Returns the changes to the partitions' replica sets that the next version of the topology should contain. */
export function nextReplicaMoveSteps(
  situation: ReplicaMovePlanningInputs,
  reports: MemberDiskAndReplicaReports,
): ReplicaEdit[] {
  // Any edit would make the attempt to switch a database's layout fail.
  if (pendingShardingLayoutSwitchOf(situation.topology) !== undefined) return [];
  const outlook = moveContextOf(situation);
  const edits: ReplicaEdit[] = [];
  const reported: Reported[] = [];
  for (const one of unsettledOf(outlook)) {
    const served = reports.served(one.at.placementClass, one.at.partition);
    const dead = deadOfPair(one, outlook, reports);
    if (needsUnanimousVote(one.placement)) {
      if (served?.placement === one.placement.number) edits.push({ ...one.at, kind: 'elected' });
    } else if (dead !== undefined) edits.push({ ...one.at, kind: 'drop', from: dead });
    else if (served?.placement === one.placement.number || situation.flaws?.stepsUnserved === true)
      reported.push({ ...one, caughtUp: served?.caughtUp ?? [] });
  }
  const { maxRebuilds = MAX_CONCURRENT_REPLICA_REBUILDS } = situation;
  // When the replication factor falls, all partitions have a surplus at once, and each drop costs an election.
  let dropsLeft = outlook.factorChange === undefined ? Number.POSITIVE_INFINITY : maxRebuilds;
  for (const one of reported.filter(isMoving)) {
    const step = continueMove(one, outlook, reports);
    const dropsHealthy = step.some(
      (edit) =>
        edit.kind === 'uncount' ||
        (edit.kind === 'drop' && edit.from !== one.added && isHealthy(one, edit.from, reports)),
    );
    if (dropsHealthy) dropsLeft -= 1;
    if (!dropsHealthy || dropsLeft >= 0) edits.push(...step);
  }
  // Compute how many more replica transfers may start. An existing transfer counts against the limit only if its
  // partition's leader has sent a report, because no data is transferred without a leader. One that ends in this step
  // is followed by the next in the same step, which halves the number of topologies.
  let free = maxRebuilds - reported.filter(({ added }) => added !== undefined).length;
  free += edits.filter(({ kind }) => kind === 'filled').length;
  const lacksReplica = (one: Reported): number => Number(one.actors.some((actor) => isAway(one, actor, outlook)));
  const resting = reported.filter((one) => !isMoving(one));
  const held = heldBy(situation.topology);
  // While a member with replicas is down, the switch cannot happen, and repairs must not wait for it.
  const isIntact = ![...situation.down].some((actor) => held.has(actor));
  if (isIntact && databaseToShardBeforeMoves(situation.topology) !== undefined) return edits;
  for (const one of resting.sort((a, b) => lacksReplica(b) - lacksReplica(a))) {
    if (free <= 0) break;
    const to = receiverOf(one, outlook, reports, held);
    if (to === undefined) continue;
    edits.push({ ...one.at, kind: 'add', to });
    held.set(to, (held.get(to) ?? 0) + 1);
    free -= 1;
  }
  const misordered = resting.filter((one) => isMisordered(one) && !edits.some((edit) => isAt(edit, one.at)));
  for (const { at, home } of misordered.slice(0, MAX_REORDERED)) edits.push({ ...at, kind: 'order', actors: home });
  return edits;
}

function moveContextOf(situation: ReplicaMovePlanningInputs): MoveContext {
  const { away, down, steady, topology } = situation;
  const open = unfinishedMemberChanges(topology);
  const paused = open.filter(({ state }) => state === 'paused');
  const subjects = new Set(paused.flatMap((change) => affectedMembersOf(topology, change)));
  const isAnyRunning = open.length > paused.length || hasShardingLayoutStagingClass(topology);
  // Moves between members that no change names have no recorded owner, so they pause only if no change is running.
  const isAllPaused = (paused.length > 0 && !isAnyRunning) || paused.some(concernsWholeRing);
  const dead = deadLeavingMembers(topology, down);
  // Normally a member must have been up for a while before it receives replicas. While an operator's change of members
  // or of a layout is running, every member that is currently up may receive them.
  const up = topology.members.map(({ actor }) => actor).filter((actor) => !down.has(actor));
  return {
    ...situation,
    members: new Map(topology.members.map((member) => [member.actor, member])),
    dead,
    away: new Set([...away, ...dead]),
    steady: isAnyRunning ? new Set(up) : steady,
    isPaused: (actor) => isAllPaused || subjects.has(actor),
    pausedMembers: subjects,
    factorChange: unfinishedReplicationChange(topology),
  };
}

function unsettledOf(outlook: MoveContext): Unsettled[] {
  const { targetPlacement, members, topology } = outlook;
  return topology.classes.flatMap(({ name, placements }) => {
    const classTargets = targetPlacement.get(name);
    assert(classTargets !== undefined, 'every class has a home');
    return placements.flatMap((placement, partition) => {
      const home = classTargets.replicas[partition] ?? [];
      // Fast path: skip a partition that is already on its target replicas. Nearly all are, and this check runs twice
      // per second.
      if (isAtRest(placement, home, outlook) && !needsUnanimousVote(placement)) return [];
      const actors = placement.replicas.map(({ actor }) => actor);
      const added = placement.replicas.find(({ counted }) => !counted)?.actor;
      const hosts = new Set(actors.map((actor) => members.get(actor)?.host));
      const size = wantedSizeOf(placement, home, outlook);
      const hasSurplus = actors.length > Math.min(size, hosts.size);
      const one = {
        at: { placementClass: name, partition },
        placement,
        actors,
        classTargets,
        home,
        size,
        added,
        hasSurplus,
      };
      return mayStep(one, outlook) ? [one] : [];
    });
  });
}

/** While a fall of the replication factor is paused, a partition that has not begun to shrink keeps its old size. */
function wantedSizeOf(
  { replicas }: PartitionPlacement,
  home: readonly number[],
  { factorChange }: MoveContext,
): number {
  if (factorChange?.state !== 'paused' || factorChange.factors === undefined) return home.length;
  const former = factorChange.factors.from.replicaCount;
  return replicas.length >= former ? Math.max(former, home.length) : home.length;
}

function isAtRest({ replicas }: PartitionPlacement, home: readonly number[], { away }: MoveContext): boolean {
  return (
    replicas.length === home.length &&
    replicas.every(({ actor, counted }, place) => counted && actor === home[place] && !away.has(actor))
  );
}

function mayStep(one: Unsettled, outlook: MoveContext): boolean {
  const { actors, home } = one;
  if (actors.some((actor) => outlook.dead.includes(actor)) || wantsSpare(one, outlook)) return true;
  if (one.added !== undefined || isMisordered(one) || needsUnanimousVote(one.placement)) return true;
  if (outlook.factorChange?.state === 'paused') return false;
  const going = actors.filter((actor) => !home.includes(actor));
  if (one.hasSurplus) return actors.length > home.length + 1 || !isShrinkPaused(one, outlook);
  const comes = (actor: number): boolean =>
    !actors.includes(actor) && outlook.steady.has(actor) && !outlook.isPaused(actor);
  return home.some(comes) && (going.length === 0 || !going.every(outlook.isPaused));
}

/**
 * Whether a paused membership change forbids dropping one of this partition's replicas. A pause forbids only a drop
 * that would leave fewer replicas than configured. Dropping the surplus replica at the end of a move is still allowed.
 * For example, going from four replicas back to the configured three does not reduce the number of failures that the
 * partition tolerates.
 */
function isShrinkPaused({ actors, classTargets, home }: Unsettled, { isPaused, topology }: MoveContext): boolean {
  const replicaCount = topology.classes.find((placed) => placed.homes === classTargets.replicas)?.replicaCount ?? 0;
  return actors.length <= replicaCount && actors.every((actor) => home.includes(actor) || isPaused(actor));
}

/**
 * Whether one of the partition's replicas should be rebuilt on a spare node. There are three such cases:
 * - The node of a current replica has been down for a long time.
 * - A replica has to move off its node, but one of the partition's target nodes has been down for a long time.
 * - The replication factor is rising, and one of the partition's target nodes has been down for a long time.
 */
function wantsSpare({ actors, classTargets, home, size }: Unsettled, { away, factorChange }: MoveContext): boolean {
  if (size < MIN_REPLICAS_TO_USE_SPARE_NODE) return false;
  const mustGo = actors.some((actor) => !classTargets.nodeOf.has(actor));
  const mustGrow = factorChange !== undefined && factorChange.state !== 'paused' && actors.length < size;
  return actors.some((actor) => away.has(actor)) || ((mustGo || mustGrow) && home.some((actor) => away.has(actor)));
}

function isMoving({ added, hasSurplus }: Unsettled): boolean {
  return hasSurplus || added !== undefined;
}

function isMisordered({ actors, home }: Unsettled): boolean {
  const isAtHome = actors.length === home.length && actors.every((actor) => home.includes(actor));
  return isAtHome && actors.some((actor, place) => actor !== home[place]);
}

function isAt(a: PartitionRef, b: PartitionRef): boolean {
  return a.partition === b.partition && a.placementClass === b.placementClass;
}

/**
 * Returns the dead member whose replica may be dropped without waiting for a leader, or `undefined` if there is none.
 * This applies only to a partition with exactly two voting replicas. For safety, the surviving replica must already
 * have been a leader or follower under the current replica set.
 */
function deadOfPair(
  { at, placement }: Unsettled,
  { dead }: MoveContext,
  reports: MemberDiskAndReplicaReports,
): number | undefined {
  const counted = placement.replicas.filter((replica) => replica.counted).map(({ actor }) => actor);
  const gone = counted.find((actor) => dead.includes(actor) && !reports.rooms.has(actor));
  const other = counted.find((actor) => actor !== gone);
  if (counted.length !== 2 || gone === undefined || other === undefined) return undefined;
  return reports.reached?.(at, other) === placement.number ? gone : undefined;
}

/**
 * Whether a replica is caught up and its member has replied to the latest status poll. The leader's report alone is not
 * enough, because an idle leader does not notice that a follower has failed.
 */
function isHealthy({ caughtUp }: Reported, actor: number, { rooms }: MemberDiskAndReplicaReports): boolean {
  return caughtUp.includes(actor) && rooms.has(actor);
}

/** Returns the next step for a partition with a move in progress. */
function continueMove(one: Reported, outlook: MoveContext, reports: MemberDiskAndReplicaReports): ReplicaEdit[] {
  const { actors, added, at, home } = one;
  const isCaughtUp = (actor: number): boolean => isHealthy(one, actor, reports);
  const drop = (from: number): ReplicaEdit[] => [{ ...at, kind: 'drop', from }];
  if (added === undefined) {
    if (outlook.flaws?.dropsAllSurplus === true && home.every(isCaughtUp))
      return actors.filter((actor) => !home.includes(actor)).flatMap(drop);
    // Among equally good choices, a lagging replica goes first, because it would block the drop of any other.
    const from = surplusOf(
      one,
      actors.toSorted((a, b) => Number(isCaughtUp(a)) - Number(isCaughtUp(b))),
      outlook,
    );
    const rest = actors.filter((actor) => actor !== from);
    const isSafe = isCaughtUp(from) ? rest.every(isCaughtUp) : 2 * rest.filter(isCaughtUp).length > rest.length;
    if (!isSafe) return [];
    const staysForNow = rest.length === 2 && isCaughtUp(from) && outlook.flaws?.dropsThirdAtOnce !== true;
    return staysForNow ? [{ ...at, kind: 'uncount', actor: from }] : drop(from);
  }
  const surplus = one.hasSurplus ? surplusOf(one, actors, outlook) : undefined;
  const isUnwanted =
    surplus === undefined ? isAway(one, added, outlook) || !one.classTargets.nodeOf.has(added) : added === surplus;
  if (isUnwanted || reports.rooms.get(added) === 'none') return drop(added);
  if (!isCaughtUp(added) && outlook.flaws?.countsUnfilled !== true) return [];
  const order = [...home.filter((actor) => actors.includes(actor)), ...actors.filter((actor) => !home.includes(actor))];
  return [
    { ...at, kind: 'filled', actor: added },
    { ...at, kind: 'order', actors: order },
    ...(outlook.flaws?.stepsTwice === true && surplus !== undefined ? drop(surplus) : []),
  ];
}

/**
 * Picks the replica to drop from a partition that has too many. In order of preference:
 * 1. A replica on a member that has been down for a long time.
 * 2. A replica on a member that is no longer allowed to hold replicas.
 * 3. A temporary replica on a node that substitutes for another member.
 * 4. A replica on a member that is meant to hold the partition permanently, but only if no other choice leaves a better
 *    spread over failure domains.
 */
function surplusOf(one: Reported, actors: readonly number[], outlook: MoveContext): number {
  const { classTargets, home } = one;
  const added = one.added ?? actors[one.actors.length];
  // Score each replica; the one with the highest score is dropped. If the newly added replica ties with an existing
  // one, the new one is dropped, because moving data to an equally good node would gain nothing.
  const rank = (actor: number): number =>
    (isAway(one, actor, outlook) ? 8 : 0) +
    (classTargets.nodeOf.has(actor) ? 0 : 4) +
    (home.includes(actor) ? 0 : 2) +
    (actor === added ? 1 : 0);
  const without = (gone: number): number =>
    replicaSpreadPenalty(
      classTargets,
      actors.flatMap((actor) => (actor === gone ? [] : (outlook.members.get(actor) ?? []))),
    );
  const min = Math.min(...actors.filter((actor) => !home.includes(actor)).map(without));
  return actors.toSorted((a, b) => rank(b) - rank(a)).find((actor) => without(actor) <= min) as number;
}

/**
 * Whether a replica has been down long enough to be replaced. If its leader reports it as caught up, that overrides
 * this node's failure detector.
 */
function isAway({ caughtUp }: Reported, actor: number, { away }: MoveContext): boolean {
  return away.has(actor) && !caughtUp.includes(actor);
}

/** Picks the receiver of a new replica: a member of the target placement, or else the least loaded substitute node. */
function receiverOf(
  one: Reported,
  outlook: MoveContext,
  { rooms }: MemberDiskAndReplicaReports,
  held: ReadonlyMap<number, number>,
): number | undefined {
  const { down, isPaused, members, pausedMembers, steady, topology } = outlook;
  const { actors, classTargets, home } = one;
  // Use no substitute nodes if more than a third of the members are down. That suggests a network partition or a lost
  // site, and the remaining members have no capacity for extra copying.
  const mayUseSpare = wantsSpare(one, outlook) && 3 * down.size <= topology.members.length;
  const isRepair = mayUseSpare && actors.some((actor) => isAway(one, actor, outlook));
  const takes = (actor: number): boolean => {
    if (actors.includes(actor) || !steady.has(actor) || rooms.get(actor) !== 'enough') return false;
    if (isRepair ? pausedMembers.has(actor) : isPaused(actor)) return false;
    if (actors.length < home.length) return home.includes(actor) || mayStandIn(one, actor, outlook);
    const surplus = surplusOf(one, [...actors, actor], outlook);
    return surplus !== actor && (!isPaused(surplus) || isAway(one, surplus, outlook));
  };
  const returned = home.find(takes);
  if (returned !== undefined || !mayUseSpare) return returned;
  // Do not put the substitute replica on a host where a member is meant to hold this partition permanently. A host may
  // hold only one replica of a partition, so the substitute would keep that member from getting its replica back.
  const hosts = new Set([...home, ...actors].map((actor) => members.get(actor)?.host));
  const load = ({ actor, weight }: Member): number => (held.get(actor) ?? 0) / weight;
  const spares = classTargets.domains.nodes.filter(({ host }) => !hosts.has(host));
  return spares.sort((a, b) => load(a) - load(b)).find(({ actor }) => takes(actor))?.actor;
}

/**
 * Whether a spare may receive a replica that a rising replication factor has planned for a member that has been down
 * for a long time. It must leave room for the other planned replicas, and spread the partition as well as that member.
 */
function mayStandIn(
  { actors, classTargets, home }: Unsettled,
  spare: number,
  { away, factorChange, members }: MoveContext,
): boolean {
  const expected = [...new Set([...actors, ...home.filter((actor) => !away.has(actor))])];
  if (factorChange === undefined || expected.length >= home.length) return false;
  const penaltyWith = (receiver: number): number =>
    replicaSpreadPenalty(
      classTargets,
      [...expected, receiver].flatMap((actor) => members.get(actor) ?? []),
    );
  return home.every((actor) => expected.includes(actor) || penaltyWith(spare) <= penaltyWith(actor));
}

function heldBy({ classes }: Topology): Map<number, number> {
  const held = new Map<number, number>();
  for (const { replicas } of classes.flatMap(({ placements }) => placements)) {
    for (const { actor } of replicas) held.set(actor, (held.get(actor) ?? 0) + 1);
  }
  return held;
}
