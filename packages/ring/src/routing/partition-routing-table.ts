/** Tracks where to send each partition's commands: its last known leader, and which replicas are reachable. */
import { incompatibilityText, PROTOCOL } from '@torc/base/protocol';
import {
  type QuorumRequirements,
  quorumRequirementsOf,
  type UnsatisfiableConsistencyLevel,
} from '@torc/cluster/quorum/requirements';
import { PartitionMap } from '@torc/cluster/ring/partition-map';
import type { Level } from '@torc/base/consistency-level';
import type { Partitions } from '../replication/partitions.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import { rejectedOutcome, type RejectedOutcome } from '../outcome.ts';
import type { Peers } from '../peers/peers.ts';
import type { RingView } from '../membership/ring-view.ts';

/** How long a command waits for a leader, or for a majority to become reachable, before it runs without a leader. */
export const LEADER_WAIT_MS = 1000;

/**
 * Maximum number of redirects that a command follows immediately. After that it waits for the next timer tick, because
 * two nodes may be redirecting to each other.
 */
export const MAX_HOPS = 3;

/** For this long after its return, a peer is the last guess for a leader: it is still starting, and leads nothing. */
const RETURNING_MS = 3000;

export interface PartitionRoutingTableDeps {
  readonly ring: Pick<RingView, 'actor' | 'member' | 'nameOf' | 'dcOf' | 'topology'>;
  readonly peers: Pick<Peers, 'areAllUp' | 'isConnected' | 'isDown' | 'incompatible'>;
  readonly leaders: Pick<ReplicationHost, 'leadership' | 'partitions'>;
}

export class PartitionRoutingTable {
  /** Whether every member was reachable at the last update. */
  areAllReachable = true;
  readonly #deps: PartitionRoutingTableDeps;
  /** The last leader that another node reported for each partition. */
  readonly #reportedLeaders = new Map<number, number>();
  /** Unreachable peers, with the time since which they have been unreachable. */
  readonly #unreachableSinceMs = new Map<number, number>();
  /** The time at which each peer last returned. -Infinity if it has stayed reachable since it was first reached. */
  readonly #returnedMs = new Map<number, number>();
  readonly #demands = new Map<Level, PartitionMap<QuorumRequirements | UnsatisfiableConsistencyLevel>>();
  #demandsOf: Partitions | undefined;
  #reportedFor: Partitions | undefined;
  #nowMs = 0;

  constructor(deps: PartitionRoutingTableDeps) {
    this.#deps = deps;
  }

  /** Updates which peers are reachable. Called on each tick, and when a connection closes. */
  updateReachability(nowMs: number): void {
    const { peers, ring } = this.#deps;
    this.#nowMs = nowMs;
    this.#forgetDropped();
    this.areAllReachable = this.#unreachableSinceMs.size === 0;
    if (this.areAllReachable && peers.areAllUp(nowMs)) return;
    for (const { actor } of ring.topology.members) {
      if (actor === ring.actor || (peers.isConnected(actor) && !peers.isDown(actor))) this.#onReachable(actor);
      else if (!this.#unreachableSinceMs.has(actor)) this.#unreachableSinceMs.set(actor, nowMs);
    }
    this.areAllReachable = this.#unreachableSinceMs.size === 0;
  }

  isReachable(node: number): boolean {
    return this.areAllReachable || !this.#unreachableSinceMs.has(node);
  }

  /** Whether the partition's known leader cannot be reached. */
  hasLostLeader(partition: number): boolean {
    const leader = this.areAllReachable ? undefined : this.leaderOf(partition);
    return leader !== undefined && this.#unreachableSinceMs.has(leader);
  }

  /** Whether a majority of the replicas is reachable, or was within the last `withinMs`. */
  hasMajority(partition: number, withinMs = 0): boolean {
    if (this.areAllReachable) return true;
    const demand = this.demandOf(partition, 'sloppy');
    if ('impossible' in demand || demand.leaderless === undefined) return false;
    let near = 0;
    for (const node of demand.leaderless.nodes)
      if (this.#nowMs - (this.#unreachableSinceMs.get(node) ?? Infinity) < withinMs) near += 1;
    return near >= demand.leaderless.count;
  }

  replicasOf(partition: number): readonly number[] {
    return this.#deps.leaders.partitions.countedOf(partition);
  }

  demandOf(partition: number, level: Level): QuorumRequirements | UnsatisfiableConsistencyLevel {
    const { ring } = this.#deps;
    const partitions = this.#deps.leaders.partitions;
    if (this.#demandsOf !== partitions) this.#demands.clear();
    this.#demandsOf = partitions;
    let demands = this.#demands.get(level);
    if (demands === undefined)
      this.#demands.set(level, (demands = new PartitionMap<QuorumRequirements | UnsatisfiableConsistencyLevel>()));
    let demand = demands.get(partition);
    if (demand === undefined) {
      const replicas = partitions.countedOf(partition).map((node) => ({ node, dc: ring.dcOf(node) }));
      demands.set(partition, (demand = quorumRequirementsOf(level, replicas, ring.dcOf(ring.actor))));
    }
    return demand;
  }

  /** Returns a rejection if the partition's replicas can never satisfy the consistency level `level`. */
  impossible(partition: number, level: Level): RejectedOutcome | undefined {
    const demand = this.demandOf(partition, level);
    return 'impossible' in demand ? rejectedOutcome('level-impossible', demand.impossible) : undefined;
  }

  /**
   * Records that node `from` has redirected a command to `leader`, so that the partition's next commands are sent
   * there. If `leader` is unknown (0) or unreachable, they are sent to the replica that follows `from` in the replica
   * list.
   */
  heard(partition: number, leader: number, from: number): void {
    const { actor } = this.#deps.ring;
    if (from === actor) return;
    const others = this.#othersOf(partition);
    const next = others.includes(leader) ? leader : others[(others.indexOf(from) + 1) % others.length];
    if (next !== undefined) this.#reportedLeaders.set(partition, next);
  }

  /**
   * The node id of the partition's leader, if known. A node without a complete replica relies on what other nodes have
   * reported. If that is out of date, the command takes an extra hop.
   */
  leaderOf(partition: number): number | undefined {
    const leadership = this.#deps.leaders.leadership;
    const known = leadership?.leaderOf(partition);
    if (known !== undefined || leadership?.hasCompleteReplica(partition) === true) return known;
    const heard = this.#reportedLeaders.get(partition);
    return heard !== undefined && this.isReachable(heard) ? heard : undefined;
  }

  /** The node to send the partition's commands to now, if any. */
  to(partition: number): number | undefined {
    const { actor } = this.#deps.ring;
    const leadership = this.#deps.leaders.leadership;
    const leader = leadership?.leaderOf(partition) ?? this.leaderOf(partition);
    if (leader !== undefined && leader !== actor && this.areAllReachable) return leader;
    if (leader === actor && leadership?.canRun(partition)) return this.hasMajority(partition) ? actor : undefined;
    if (leader !== undefined) return leader !== actor && this.isReachable(leader) ? leader : undefined;
    // No leader is known. If this node has a replica, the command waits, because this node will be told who the next
    // leader is. Otherwise the command is sent to a node that has a replica, which redirects it to the leader.
    if (leadership?.hasCompleteReplica(partition) === true || !this.hasMajority(partition)) return undefined;
    const others = this.#othersOf(partition);
    return others.find((node) => this.#nowMs - (this.#returnedMs.get(node) ?? -Infinity) >= RETURNING_MS) ?? others[0];
  }

  /** Returns an error with upgrade advice if no leader can be elected because too many replicas are refused. */
  refusal(partition: number): RejectedOutcome | undefined {
    const { peers, ring } = this.#deps;
    if (peers.incompatible.size === 0) return undefined;
    const replicas = this.#deps.leaders.partitions.countedOf(partition);
    const others = replicas.filter((actor) => peers.incompatible.has(actor));
    if (others.length === 0 || replicas.length - others.length > replicas.length / 2) return undefined;
    const [first = 0] = others;
    const name = others
      .map((actor) => ring.nameOf(actor))
      .sort()
      .join(', ');
    const peer = { name, protocol: peers.incompatible.get(first) ?? 0 };
    return rejectedOutcome(
      'unavailable',
      incompatibilityText(peer, { name: ring.nameOf(ring.actor), protocol: PROTOCOL }),
    );
  }

  #onReachable(node: number): void {
    const wasUnreachable = this.#unreachableSinceMs.delete(node);
    if (!this.#returnedMs.has(node)) this.#returnedMs.set(node, Number.NEGATIVE_INFINITY);
    else if (wasUnreachable) {
      this.#returnedMs.set(node, this.#nowMs);
      for (const [partition, leader] of this.#reportedLeaders)
        if (leader === node) this.#reportedLeaders.delete(partition);
    }
  }

  /** Forgets reported leaders whose replicas have moved away, and members that were removed. */
  #forgetDropped(): void {
    const partitions = this.#deps.leaders.partitions;
    if (this.#reportedFor === partitions) return;
    if (this.#reportedFor?.bits !== partitions.bits) this.#reportedLeaders.clear();
    this.#reportedFor = partitions;
    for (const times of [this.#unreachableSinceMs, this.#returnedMs])
      for (const node of times.keys()) if (this.#deps.ring.member(node) === undefined) times.delete(node);
    for (const [partition, leader] of this.#reportedLeaders) {
      if (!partitions.countedOf(partition).includes(leader)) this.#reportedLeaders.delete(partition);
    }
  }

  /** The ids of the other reachable nodes that hold a replica of the partition, in order of preference. */
  #othersOf(partition: number): number[] {
    const replicas = this.#deps.leaders.partitions.countedOf(partition);
    return replicas.filter((node) => node !== this.#deps.ring.actor && this.isReachable(node));
  }
}
