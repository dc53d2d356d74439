/** Computes the replication backlog of a ring from the status of its members. */
import { countWithNounText } from '@torc/base/quantity-text';
import { AskError } from '../net/ask-server.ts';
import { type ReplicationBacklogCounts, replicationBacklogCountsOf } from '../convergence.ts';
import { type ClusterView, ringsOf } from './cluster-view.ts';

export interface ReplicationBacklog extends ReplicationBacklogCounts {
  /** Lower bound on the number of writes that lagging replicas are missing. */
  readonly missedWrites: number;
  /** The number of partitions with a replica that is temporarily held by a substitute node. Omitted if zero. */
  readonly displaced?: number;
  /** Replicas that a comparison found to differ from their leader. Omitted if zero. */
  readonly differing?: number;
  /** Members that do not respond, are still recovering, or have not opened all their replicas yet. */
  readonly absent: readonly string[];
}

export function replicationBacklogOf({ answers }: ClusterView): ReplicationBacklog {
  const sum = { behind: 0, leaderless: 0, hints: 0, missedWrites: 0, absent: [] as string[] };
  let [displaced, differing] = [0, 0];
  for (const [node, answer] of answers) {
    const ring = answer instanceof AskError ? undefined : answer.ring;
    if (ring === undefined) {
      sum.absent.push(node);
      continue;
    }
    const { leaders } = ring;
    // Count a node as absent until it has opened all of its replicas. A node that has just started has no open replicas
    // and reports no replication lag, so it would otherwise appear to be caught up.
    const held = leaders.leads + leaders.follows + leaders.leaderless;
    if (ring.standing !== 'sound' || held < (ring.members.find((one) => one.node === node)?.seats ?? 0))
      sum.absent.push(node);
    const { behind, leaderless, hints } = replicationBacklogCountsOf(leaders);
    sum.behind += behind;
    sum.leaderless += leaderless;
    sum.hints += hints;
    displaced += ring.moves.ledAwayFromHome;
    for (const writes of Object.values(leaders.missed)) sum.missedWrites += writes;
    for (const replicas of Object.values(leaders.differing)) differing += replicas;
  }
  return { ...sum, ...(displaced > 0 && { displaced }), ...(differing > 0 && { differing }) };
}

/**
 * A member's replication lag, as reported by the partition leaders: the number of its replicas that are behind, and a
 * lower bound on the writes that it has missed.
 */
export function replicationLagOf(
  node: string,
  view: ClusterView,
): { readonly replicas: number; readonly writes: number } {
  let [replicas, writes] = [0, 0];
  for (const { leaders } of ringsOf(view)) {
    replicas += leaders.behind[node] ?? 0;
    writes += leaders.missed[node] ?? 0;
  }
  return { replicas, writes };
}

/** The total backlog; 0 once the ring has converged. */
export function replicationBacklogTotal({
  behind,
  leaderless,
  hints,
  displaced = 0,
  differing = 0,
  absent,
}: ReplicationBacklog): number {
  return behind + leaderless + hints + displaced + differing + absent.length;
}

export function backlogText(pending: ReplicationBacklog): string {
  const { behind, leaderless, hints, displaced = 0, differing = 0, missedWrites, absent } = pending;
  const missed = missedWrites > 0 ? ` by at least ${countWithNounText(missedWrites, 'write')}` : '';
  return [
    ...(behind > 0 ? [`${countWithNounText(behind, 'replica')} behind${missed}`] : []),
    ...(leaderless > 0 ? [`${countWithNounText(leaderless, 'replica')} without a leader`] : []),
    ...(hints > 0 ? [countWithNounText(hints, 'undelivered hint')] : []),
    ...(displaced > 0 ? [`${countWithNounText(displaced, 'partition')} with a replica on a spare node`] : []),
    ...(differing > 0
      ? [`${countWithNounText(differing, 'replica')} with different records (run torc repair --wait)`]
      : []),
    ...(absent.length > 0 ? [`waiting for ${absent.join(', ')}`] : []),
  ].join(', ');
}

/**
 * Whether the ring has converged, judged from two consecutive status snapshots. Neither snapshot may show pending work.
 * In the second snapshot, the followers must have every write that their leaders had in the first. Writes made after
 * the first snapshot are ignored, so that a ring under continuous load can converge too.
 */
export function haveReplicasConverged(first: ClusterView, second: ClusterView): boolean {
  if (replicationBacklogTotal(replicationBacklogOf(first)) + replicationBacklogTotal(replicationBacklogOf(second)) > 0)
    return false;
  return [...second.answers].every(([node, now]) => {
    const [before, after] = [first.answers.get(node), now].map((answer) =>
      answer instanceof AskError ? undefined : answer?.ring?.leaders,
    );
    return before?.terms === after?.terms && (after?.frames.replicated ?? 0) >= (before?.frames.last ?? 0);
  });
}
