/**
 * Functions that inspect a topology's membership changes in progress: which members they affect, and how much work
 * remains.
 *
 * The topology stores one combined target placement, and does not record which change causes which replica move. A
 * pending move is attributed to a change if it adds or removes a replica on a member that the change names. A
 * change of the replication factor also owns every partition whose replica counts differ from those of its target, and
 * a rebalance owns the moves out of an evacuated data centre. All other moves count towards every open change.
 */
import { TOPOLOGY_LIMITS } from '../topology/limits.ts';
import { isMemberChangeUnfinished, type MemberChange } from '../topology/member-change.ts';
import { outOfServiceDcs } from '../topology/out-of-service.ts';
import { type Member, memberNamed, memberOf, type Topology } from '../topology/topology.ts';

export function unfinishedMemberChanges({ changes = [] }: Topology): MemberChange[] {
  return changes.filter(isMemberChangeUnfinished);
}

/** Returns the open change of the replication factor. There is at most one, because a later one supersedes it. */
export function unfinishedReplicationChange(topology: Topology): MemberChange | undefined {
  return unfinishedMemberChanges(topology).find(({ kind }) => kind === 'replicas');
}

/**
 * Returns the ids of the members that the change is about, such as the one being added or removed; none for a
 * rebalance.
 */
export function affectedMembersOf(topology: Topology, { node, replacement }: MemberChange): number[] {
  return [node, replacement].flatMap((name) => memberNamed(topology, name)?.actor ?? []);
}

/** Returns the member that must be removed before the change can end, if there is one. */
export function leavingMemberOf(
  topology: Topology,
  { kind, state, node, replacement }: MemberChange,
): Member | undefined {
  const names = state === 'cancelling' ? { add: node, replace: replacement } : { remove: node, replace: node };
  const member = memberNamed(topology, (names as Partial<Record<typeof kind, string>>)[kind] ?? '');
  return member?.state === 'leaving' ? member : undefined;
}

/**
 * Returns the leaving members that are considered dead. These are the members that were already unreachable when their
 * removal or replacement was requested, and are still down.
 */
export function deadLeavingMembers(topology: Topology, down: ReadonlySet<number>): number[] {
  return unfinishedMemberChanges(topology)
    .flatMap((change) => (change.isDead ? (leavingMemberOf(topology, change)?.actor ?? []) : []))
    .filter((actor) => down.has(actor));
}

export interface UnreachableMembers {
  readonly down: ReadonlySet<number>;
  /** The members whose downtime has reached the rebalance timeout. A rebalance no longer waits for them. */
  readonly timedOut: ReadonlySet<number>;
}

const ALL_REACHABLE: UnreachableMembers = { down: new Set(), timedOut: new Set() };

export interface RemainingMoves {
  /** The number of partitions that have not reached their target placement. */
  readonly partitions: number;
  /** The number of replicas that remain to be copied. */
  readonly replicas: number;
  /** The number of replicas that remain to be dropped because the replication factor has fallen. */
  readonly drops: number;
  /** The ids of the members that will receive the replicas that remain to be copied. */
  readonly receivers: ReadonlySet<number>;
  /** The ids of the members that must give up a replica before the change can end. */
  readonly givers: ReadonlySet<number>;
}

/**
 * Returns the partitions and replicas that a membership change still has to move. A partition is not counted if it only
 * lacks replicas on members that are down (in a rebalance: timed out), or if another change is moving it. It is always
 * counted if the move involves a member that this change concerns.
 */
export function remainingMovesOf(
  topology: Topology,
  change: MemberChange,
  unreachable: UnreachableMembers = ALL_REACHABLE,
): RemainingMoves {
  const isRebalance = change.kind === 'rebalance';
  // A cancelled evacuation must be able to end while the data centre still has replicas.
  const own =
    isRebalance && change.state !== 'cancelling' ? evacuatedMembersOf(topology) : affectedMembersOf(topology, change);
  // A rebalance ignores only members that have timed out. Otherwise a brief outage would make it look complete.
  const skipped = isRebalance ? unreachable.timedOut : unreachable.down;
  const others = unfinishedMemberChanges(topology).flatMap((other) =>
    other.id === change.id ? [] : affectedMembersOf(topology, other),
  );
  const leaving = topology.members.filter(({ state }) => state === 'leaving').map(({ actor }) => actor);
  const remainder = { partitions: 0, replicas: 0, drops: 0, receivers: new Set<number>(), givers: new Set<number>() };
  const dcsOf = (actors: readonly number[]): string =>
    actors
      .map((actor) => memberOf(topology, actor)?.dc ?? '')
      .sort()
      .join(' ');
  for (const { homes = [], placements } of topology.classes) {
    for (const [partition, { replicas }] of placements.entries()) {
      const home = homes[partition] ?? [];
      if (replicas.length === home.length && replicas.every((one, at) => one.counted && one.actor === home[at]))
        continue;
      const counted = replicas.filter((replica) => replica.counted).map(({ actor }) => actor);
      const missing = home.filter((actor) => !counted.includes(actor));
      const going = replicas.map(({ actor }) => actor).filter((actor) => !home.includes(actor));
      const moving = [...missing, ...going];
      const isSpared = missing.length > 0 && missing.every((actor) => skipped.has(actor));
      const isOthers = isSpared || moving.some((actor) => others.includes(actor));
      const hasWrongCounts = change.kind === 'replicas' && dcsOf(counted) !== dcsOf(home);
      if (hasWrongCounts) remainder.drops += Math.max(counted.length - home.length, 0);
      else if (isOthers && !moving.some((actor) => own.includes(actor))) continue;
      const receivers = missing.some((actor) => own.includes(actor))
        ? missing.filter((actor) => !others.includes(actor) || own.includes(actor))
        : missing;
      remainder.partitions += 1;
      const leavers = counted.filter((actor) => going.includes(actor) && leaving.includes(actor));
      remainder.replicas += shareOfCopies(receivers.length, leavers, own);
      for (const actor of receivers) remainder.receivers.add(actor);
      for (const actor of going) if (going.length === 1 || own.includes(actor)) remainder.givers.add(actor);
    }
  }
  return remainder;
}

/** Divides a partition's copies among the members that leave it, so that no copy counts towards two removals. */
function shareOfCopies(copies: number, leavers: readonly number[], own: readonly number[]): number {
  const at = leavers.findIndex((actor) => own.includes(actor));
  if (at < 0) return copies;
  const left = Math.max(copies - at, 0);
  return at === leavers.length - 1 ? left : Math.min(left, 1);
}

/** Whether pausing this change also holds back the moves of all other changes. */
export function concernsWholeRing({ kind }: MemberChange): boolean {
  return kind === 'rebalance' || kind === 'replicas';
}

/** Returns a paused change that blocks some of these moves. Moves away from a down member are never blocked. */
export function pausedChangeBlocking(
  topology: Topology,
  { partitions, receivers, givers }: RemainingMoves,
  down: ReadonlySet<number>,
): MemberChange | undefined {
  if (partitions === 0) return undefined;
  const isNeeded = (actor: number): boolean => receivers.has(actor) || (givers.has(actor) && !down.has(actor));
  return unfinishedMemberChanges(topology).find(
    (change) =>
      change.state === 'paused' && (concernsWholeRing(change) || affectedMembersOf(topology, change).some(isNeeded)),
  );
}

function evacuatedMembersOf(topology: Topology): number[] {
  const states = outOfServiceDcs(topology);
  return topology.members.filter(({ dc }) => states.get(dc) === 'evacuated').map(({ actor }) => actor);
}

/**
 * Appends a line to the membership change's log. If the log is full, its second line is dropped; the first line, which
 * records the request, is always kept.
 */
export function appendToMemberChangeLog(change: MemberChange, wallMs: number, text: string): MemberChange {
  const log = [
    ...change.log,
    { wallMs: Math.max(Math.floor(wallMs), 0), text: text.slice(0, TOPOLOGY_LIMITS.changeBytes) },
  ];
  return { ...change, log: log.length > TOPOLOGY_LIMITS.changeLines ? log.toSpliced(1, 1) : log };
}

/**
 * Returns the topology's list of membership changes, with the entries in `updated` replacing their earlier versions.
 * The most recently finished changes stay in the list, so that their ids are not reused.
 */
export function mergeMemberChanges({ changes = [] }: Topology, updated: readonly MemberChange[]): MemberChange[] {
  const all = [...changes.filter(({ id }) => !updated.some((one) => one.id === id)), ...updated];
  all.sort((a, b) => a.id - b.id);
  const forgotten = all.filter((change) => !isMemberChangeUnfinished(change)).slice(0, -TOPOLOGY_LIMITS.endedChanges);
  return all.filter((change) => !forgotten.includes(change));
}
