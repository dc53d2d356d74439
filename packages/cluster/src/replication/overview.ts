/** Replication figures for status output and metrics. */
import type { ReplicationProtocolContext } from './protocol-context.ts';

export interface ReplicationOverview {
  /** Partitions that this node leads and serves. */
  readonly leads: number;
  readonly follows: number;
  /** Local replicas that know of no serving leader. */
  readonly leaderless: number;
  /** Maps a node to the number of partitions led here in which it is not caught up. */
  readonly behind: ReadonlyMap<number, number>;
  /**
   * Maps a node to the number of writes that it has missed in the partitions led here, counting only each partition's
   * current term.
   */
  readonly missed: ReadonlyMap<number, number>;
  /**
   * Sequence numbers of the appends that this node sends as a leader. `last` is the newest append, and `replicated` is
   * the newest that all caught-up followers have.
   */
  readonly appends: { readonly last: number; readonly replicated: number };
}

export const EMPTY_REPLICATION_OVERVIEW: ReplicationOverview = {
  leads: 0,
  follows: 0,
  leaderless: 0,
  behind: new Map(),
  missed: new Map(),
  appends: { last: 0, replicated: 0 },
};

export function replicationOverviewOf({
  replicas,
  ownStream,
}: Pick<ReplicationProtocolContext, 'replicas' | 'ownStream'>): ReplicationOverview {
  let [leads, follows, leaderless, replicated] = [0, 0, 0, ownStream.number];
  const [behind, missed] = [new Map<number, number>(), new Map<number, number>()];
  for (const { role } of replicas.values()) {
    if (role.kind === 'follower') follows += 1;
    else if (role.kind === 'leader' && role.state.serves) leads += 1;
    else leaderless += 1;
    if (role.kind !== 'leader') continue;
    const { absentSince, group, touched, writes } = role.state;
    for (const [node, since] of absentSince) {
      behind.set(node, (behind.get(node) ?? 0) + 1);
      missed.set(node, (missed.get(node) ?? 0) + writes - since);
    }
    for (const { acked } of group?.followers ?? []) {
      if (acked < touched) replicated = Math.min(replicated, acked);
    }
  }
  return { leads, follows, leaderless, behind, missed, appends: { last: ownStream.number, replicated } };
}
