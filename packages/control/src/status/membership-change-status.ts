/** Computes the progress of a membership change from one member's topology and failure detector. */
import { databaseAwaitedBy } from '@torc/cluster/layout/change-state';
import { databaseToShardBeforeMoves } from '@torc/cluster/layout/steps';
import { skippedMembersOf } from '@torc/cluster/moves/change-completion';
import { freeBytesNeededToReceiveReplicas } from '@torc/cluster/moves/change-plan';
import {
  leavingMemberOf,
  pausedChangeBlocking,
  type RemainingMoves,
  remainingMovesOf,
} from '@torc/cluster/moves/unfinished-member-changes';
import { awaitedVoters } from '@torc/cluster/moves/voters';
import { isMemberChangeUnfinished, type MemberChange } from '@torc/cluster/topology/member-change';
import { formatReplicationFactor } from '@torc/cluster/topology/replication-factor';
import { holdsReplicas, type Topology } from '@torc/cluster/topology/topology';
import type { MembershipChangeStatus } from '@torc/ring/membership/change-results';
import type { RingMember } from '../member.ts';

type View = Pick<RingMember, 'gossip' | 'mover' | 'ring'>;

export function membershipChangeStatus(view: View, change: MemberChange): MembershipChangeStatus {
  const { topology } = view.ring;
  const { id, kind, node, replacement, weight, state, by, replicas, bytes, log } = change;
  const down = new Set(topology.members.map(({ actor }) => actor).filter((actor) => view.mover.isDown(actor)));
  const unreachable = { down, timedOut: view.mover.timedOutMembers };
  const remainder = isMemberChangeUnfinished(change) ? remainingMovesOf(topology, change, unreachable) : undefined;
  // Cap the remaining replicas at this change's planned total, because a later change may have added moves.
  const replicasLeft = Math.min(remainder === undefined ? 0 : remainder.replicas + remainder.drops, replicas);
  const skipped = skippedMembersOf(change);
  return {
    id,
    kind,
    node: node || null,
    replacement: replacement || null,
    weight: kind === 'weight' ? weight : null,
    ...(change.factors && { factor: formatReplicationFactor(change.factors.to) }),
    state,
    by,
    beganMs: log[0]?.wallMs ?? 0,
    endedMs: isMemberChangeUnfinished(change) ? null : (log.at(-1)?.wallMs ?? 0),
    replicas,
    replicasLeft,
    bytes,
    bytesLeft: Math.round((bytes * replicasLeft) / Math.max(replicas, 1)),
    waitsFor: remainder === undefined || state === 'paused' ? null : obstacleOf(view, change, remainder, down),
    ...(skipped.length > 0 && { skipped }),
    log: log.map(({ wallMs, text }) => ({ timeMs: wallMs, text })),
  };
}

function obstacleOf(
  { gossip, ring }: View,
  change: MemberChange,
  remainder: RemainingMoves,
  down: ReadonlySet<number>,
): string | null {
  const { topology } = ring;
  const { partitions, receivers } = remainder;
  const namesOf = (actors: Iterable<number>): string => [...actors].map((actor) => ring.member(actor)?.id).join(', ');
  const absent = topology.voters.filter((actor) => down.has(actor));
  if (2 * absent.length >= topology.voters.length) {
    return `a majority of the voters: start ${namesOf(absent)}, or see torc topology recover`;
  }
  const silent = [...receivers].filter((actor) => down.has(actor));
  if (silent.length > 0) return `${namesOf(silent)} to answer and receive replicas`;
  const paused = pausedChangeBlocking(topology, remainder, down);
  if (paused !== undefined) return `change ${paused.id}, which is paused: resume or cancel it`;
  const isFull = (actor: number): boolean =>
    (gossip.statusOf(actor).facts?.freeMiB ?? Number.POSITIVE_INFINITY) * 2 ** 20 < freeBytesNeededToReceiveReplicas(0);
  const full = [...receivers].filter(isFull);
  if (full.length > 0) return `free disk space on ${namesOf(full)}`;
  const leaver = leavingMemberOf(topology, change);
  if (leaver !== undefined && down.has(leaver.actor) && !change.isDead && !holdsReplicas(topology, leaver.actor)) {
    return `${leaver.id} to come back up and deliver its hints: if it is permanently gone, run torc remove again`;
  }
  const db = partitions === 0 ? databaseAwaitedBy(topology, change) : databaseToShardBeforeMoves(topology);
  if (db !== undefined)
    return `database ${db} to be sharded: see torc db, or keep it unsharded with torc db cancel ${db}`;
  if (down.size === 0) return null;
  if (partitions === 0) {
    const awaited = change.kind === 'replicas' ? awaitedVoters(topology, (actor) => !down.has(actor)) : [];
    return awaited.length === 0 ? null : `${namesOf(awaited)} to come back up and vote, or to be removed`;
  }
  const needed = downMembersOfPartitionsWithoutMajority(topology, down);
  if (needed.length > 0)
    return `enough replicas to come back up so that every partition can elect a leader: start ${namesOf(needed)}, with an empty data directory if its disk is lost`;
  const holders = [...down].filter((actor) => actor !== leaver?.actor && holdsReplicas(topology, actor));
  return holders.length === 0
    ? null
    : `${namesOf(holders)} to come back up or be removed: a healthy replica is not dropped while another is down`;
}

function downMembersOfPartitionsWithoutMajority({ classes }: Topology, down: ReadonlySet<number>): number[] {
  const replicaSets = classes
    .flatMap(({ placements }) => placements)
    .map(({ replicas }) => replicas.filter(({ counted }) => counted).map(({ actor }) => actor))
    .filter((actors) => 2 * actors.filter((actor) => down.has(actor)).length >= actors.length);
  const members = new Set(replicaSets.flat());
  return [...down].filter((actor) => members.has(actor));
}
