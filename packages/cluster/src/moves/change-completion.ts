/**
 * The steps of a membership change that do not move replicas. Each takes one topology epoch.
 *
 * 1. A leaving member stops being a voter.
 * 2. The leaving member is removed once it has no replicas and has reported that it has delivered all its hinted writes
 *    and accepts no new ones. A dead member is removed without that report.
 * 3. The change ends when all its partitions have reached their target placement. The voters are then chosen anew.
 *    A change of the replication factor waits for the voters of its plan, which has promised the failures they survive.
 *    An addition also waits for the databases that it was asked to shard.
 */
import { databaseAwaitedBy } from '../layout/change-state.ts';
import { withNextEpoch, removeMember, setVoters } from '../topology/edits.ts';
import { TOPOLOGY_LIMITS } from '../topology/limits.ts';
import type { MemberChange } from '../topology/member-change.ts';
import { holdsReplicas, memberOf, type Topology } from '../topology/topology.ts';
import {
  mergeMemberChanges,
  leavingMemberOf,
  appendToMemberChangeLog,
  unfinishedMemberChanges,
  remainingMovesOf,
  type UnreachableMembers,
} from './unfinished-member-changes.ts';
import { awaitedVoters, chooseVoters, plannedVoters } from './voters.ts';

/** Stored topologies contain this text, and it is their only record of skipped members. */
const SKIPPED_PREFIX = 'done, but unreachable members get their replicas only when they return: ';

export interface MemberStatesForChangeCompletion extends UnreachableMembers {
  /** The members that have replied, excluding any that lost its disk or was restored from an outdated copy. */
  readonly up: ReadonlySet<number>;
  /**
   * The leaving members that have reported that all their hinted writes are delivered. The key is the member's id, and
   * the value is the id of the membership change that removes the member.
   */
  readonly drained: ReadonlyMap<number, number>;
  readonly wallMs: number;
}

/**
 * Whether a membership change may be ready for a step that moves no replicas, such as removing a member that holds
 * none. If so, the caller should poll the members and call `nextMemberChangeCompletionStep` to compute the step.
 */
export function mayHaveMemberChangeToComplete(topology: Topology, unreachable: UnreachableMembers): boolean {
  return unfinishedMemberChanges(topology).some((change) => {
    if (isWaiting(topology, change)) return false;
    const leaver = leavingMemberOf(topology, change)?.actor;
    if (leaver === undefined) return remainingMovesOf(topology, change, unreachable).partitions === 0;
    return topology.voters.includes(leaver) || !holdsReplicas(topology, leaver);
  });
}

/**
 * Returns the topology after the next administrative step of a membership change, or `undefined` if none is due. These
 * steps move no replicas: they replace a voter, remove a member, or end the change.
 */
export function nextMemberChangeCompletionStep(
  topology: Topology,
  facts: MemberStatesForChangeCompletion,
): Topology | undefined {
  for (const change of unfinishedMemberChanges(topology)) {
    const next = isWaiting(topology, change) ? undefined : completionStepOf(topology, change, facts);
    if (next !== undefined) return next;
  }
  return undefined;
}

function isWaiting(topology: Topology, change: MemberChange): boolean {
  return change.state === 'paused' || databaseAwaitedBy(topology, change) !== undefined;
}

function completionStepOf(
  topology: Topology,
  change: MemberChange,
  { down, drained, timedOut, up, wallMs }: MemberStatesForChangeCompletion,
): Topology | undefined {
  const noted = (next: Topology, text: string, state = change.state): Topology => {
    return {
      ...next,
      changes: mergeMemberChanges(next, [appendToMemberChangeLog({ ...change, state }, wallMs, text)]),
    };
  };
  const voters = chooseVoters(topology, up);
  const leaver = leavingMemberOf(topology, change);
  if (leaver === undefined) {
    // A member that answered the latest poll is reachable, even if the failure detector still reports it as down.
    const unreachable = { down, timedOut: new Set([...timedOut].filter((actor) => !up.has(actor))) };
    if (remainingMovesOf(topology, change, unreachable).partitions > 0) return undefined;
    const state = change.state === 'cancelling' ? 'cancelled' : 'done';
    if (change.kind !== 'replicas' || state === 'cancelled')
      return noted(
        withNextEpoch(topology, { voters }),
        state === 'done' ? completionText(topology, change) : state,
        state,
      );
    if (awaitedVoters(topology, (actor) => up.has(actor)).length > 0) return undefined;
    return noted(setVoters(topology, plannedVoters(topology)), state, state);
  }
  const { actor, id } = leaver;
  if (topology.voters.includes(actor)) {
    return voters.includes(actor) ? undefined : noted(setVoters(topology, voters), `${id} is no longer a voter`);
  }
  if (holdsReplicas(topology, actor)) return undefined;
  if (drained.get(actor) === change.id) return noted(removeMember(topology, actor), `${id} has left`);
  const isGone = change.isDead && down.has(actor) && !up.has(actor);
  return isGone ? noted(removeMember(topology, actor), `${id} was removed while unreachable`) : undefined;
}

/**
 * Returns the last log line of a completed change. After a rebalance, the line names any members that still lack their
 * replicas. The CLI recognizes that case by the prefix `done, `.
 */
function completionText(topology: Topology, change: MemberChange): string {
  const skipped = change.kind === 'rebalance' ? [...remainingMovesOf(topology, change).receivers] : [];
  if (skipped.length === 0) return 'done';
  const names = skipped.map((actor) => memberOf(topology, actor)?.id).join(', ');
  return SKIPPED_PREFIX + names;
}

/** Returns the names of the members that a completed rebalance did not wait for, as far as they fit into its log. */
export function skippedMembersOf({ log }: MemberChange): string[] {
  const text = log.at(-1)?.text ?? '';
  if (!text.startsWith(SKIPPED_PREFIX)) return [];
  const names = text.slice(SKIPPED_PREFIX.length).split(', ');
  return text.length < TOPOLOGY_LIMITS.changeBytes ? names : names.slice(0, -1);
}
