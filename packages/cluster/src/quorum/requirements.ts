/**
 * Translates a consistency level into requirements on one partition's replicas: `docs/using/consistency.md`.
 *
 * A command takes one of two paths. Through the leader, it is linearizable and involves at least a majority. Without
 * the leader, a read merges the replicas' records and hints, and an eligible write is stored as a hint for later
 * delivery to the leader.
 */
import { levelText, type Level } from '@torc/base/consistency-level';

export interface VotingReplica {
  readonly node: number;
  readonly dc: string;
}

/** A quorum: at least `count` of the listed nodes must respond. */
export interface Quorum {
  readonly nodes: readonly number[];
  readonly count: number;
}

export interface LeaderlessQuorum extends Quorum {
  /**
   * Whether this is a sloppy quorum, which accepts fewer nodes if no more are reachable. In a sloppy quorum the
   * coordinator counts as one of the nodes even if it has no replica.
   */
  readonly isSloppy: boolean;
  /** If true, a command goes to the partition's leader, and bypasses it only when the leader is unreachable. */
  readonly isFallback: boolean;
}

export interface QuorumRequirements {
  /**
   * The quorums that a write must reach, after the leader has committed it, before the client gets a reply. Used by
   * consistency levels that require more than a simple majority.
   */
  readonly beyond: readonly Quorum[];
  /** The minimum number of replicas that have a write on disk when the leader acknowledges it. */
  readonly disks: number;
  /**
   * The requirements for serving a command without the partition's leader, or `undefined` if the consistency level does
   * not allow that. A write served in this way is stored as a hint (hinted handoff).
   */
  readonly leaderless: LeaderlessQuorum | undefined;
}

/** The reason why a partition's replicas can never satisfy a level. */
export interface UnsatisfiableConsistencyLevel {
  readonly impossible: string;
}

const COUNTS: Partial<Record<Level, number>> = { one: 1, two: 2, three: 3 };

/** Returns what a consistency level requires of these replicas. `dc` is the coordinator's data centre. */
export function quorumRequirementsOf(
  level: Level,
  replicas: readonly VotingReplica[],
  dc: string,
): QuorumRequirements | UnsatisfiableConsistencyLevel {
  const nodes = replicas.map(({ node }) => node);
  const majority = majorityOf(nodes);
  const led: QuorumRequirements = { beyond: [], disks: majority.count, leaderless: undefined };
  const nodesIn = (place: string): number[] => replicas.filter((one) => one.dc === place).map(({ node }) => node);
  if (level === 'quorum' || level === 'strict') return led;
  if (level === 'sloppy') return { ...led, leaderless: { ...majority, isSloppy: true, isFallback: true } };
  if (level === 'each_quorum') {
    const beyond = [...new Set(replicas.map((one) => one.dc))].map((place) => majorityOf(nodesIn(place)));
    return beyond.length < 2 ? led : { ...led, beyond, disks: beyond.reduce((sum, { count }) => sum + count, 0) };
  }
  if (level === 'local_one' || level === 'local_quorum') {
    const near = nodesIn(dc);
    if (near.length === 0) return { impossible: `${level}: the partition has no replica in data centre ${dc}` };
    const count = level === 'local_one' ? 1 : majorityOf(near).count;
    if (near.length === nodes.length && count === majority.count) return led;
    return { ...led, leaderless: { nodes: near, count, isSloppy: false, isFallback: false } };
  }
  const count = typeof level === 'number' ? level : (COUNTS[level] ?? nodes.length);
  if (count > nodes.length) {
    return { impossible: `${levelText(level)} requires ${count} replicas, but the partition has ${nodes.length}` };
  }
  if (count > majority.count) return { ...led, beyond: [{ nodes, count }], disks: count };
  if (count > 1 || level === 'all') return led;
  // This consistency level needs only one node, so a write may bypass the leader and be stored as a hint (hinted
  // handoff). In a partition with a single replica, the write bypasses the leader only if the leader is unreachable.
  return { ...led, leaderless: { nodes, count, isSloppy: true, isFallback: nodes.length === 1 } };
}

/**
 * Whether, at this consistency level, the leader must confirm its leadership with a majority before answering a command
 * that wrote nothing, such as a read. At other levels, holding the leader lease is enough.
 */
export function readNeedsLeadershipConfirmation(level: Level): boolean {
  return level === 'strict' || level === 'all';
}

export function isQuorumMet({ nodes, count }: Quorum, by: readonly number[]): boolean {
  return nodes.filter((node) => by.includes(node)).length >= count;
}

export function majorityOf(nodes: readonly number[]): Quorum {
  return { nodes, count: (nodes.length >> 1) + 1 };
}
