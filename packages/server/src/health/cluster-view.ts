/** The status of every member of a ring, as collected by `torc status` or by the live page. */
import type { ClockOffset } from '@torc/base/clock-offset';
import { AskError } from '../net/ask-server.ts';
import { type NodeStatus, UNSHARDED_PLACEMENT_CLASS } from '../status.ts';

export interface NodeStatusWithClockOffset extends NodeStatus {
  /** The node's clock compared with the caller's. */
  readonly clock?: ClockOffset;
}

export type ReportedRingStatus = NonNullable<NodeStatus['ring']>;

export interface ClusterView {
  /** The ring as reported by the node that was asked first. */
  readonly ring: ReportedRingStatus;
  readonly places: NonNullable<NodeStatus['places']>;
  /** Each member's own status, or the error from requesting it, by member name. */
  readonly answers: ReadonlyMap<string, NodeStatusWithClockOffset | AskError>;
}

/** Counts the partitions of all databases. `ring.partitions` covers only those of sharded databases. */
export function partitionCountsOf({ classes }: ReportedRingStatus): {
  readonly partitions: number;
  readonly unshardedPartitions: number;
} {
  return {
    partitions: classes.reduce((sum, { seats }) => sum + seats.length, 0),
    unshardedPartitions: classes.find(({ name }) => name === UNSHARDED_PLACEMENT_CLASS)?.seats.length ?? 0,
  };
}

/** Merges the leaders reported by all members. A member's report that it leads a partition itself takes precedence. */
export function mergePartitionLeaderReports({ ring, answers }: ClusterView): ReportedRingStatus {
  const statuses = ringsOf({ answers });
  const classes = ring.classes.map((placed, at) => {
    const leaders = placed.leaders.map((known, partition) => {
      const said = statuses.map(({ actor, classes: theirs }) => ({
        actor,
        leader: theirs[at]?.leaders[partition] ?? 0,
      }));
      const own = said.find(({ actor, leader }) => actor === leader);
      return own?.leader ?? (known || (said.find(({ leader }) => leader > 0)?.leader ?? 0));
    });
    return { ...placed, leaders };
  });
  return { ...ring, classes };
}

/** Returns the name and status of each member that answered. */
export function statusesOf({ answers }: Pick<ClusterView, 'answers'>): [node: string, status: NodeStatus][] {
  return [...answers].flatMap(([node, answer]) => (answer instanceof AskError ? [] : [[node, answer]]));
}

/** Returns the ring as reported by each member that answered. */
export function ringsOf(view: Pick<ClusterView, 'answers'>): ReportedRingStatus[] {
  return statusesOf(view).flatMap(([, { ring }]) => ring ?? []);
}
