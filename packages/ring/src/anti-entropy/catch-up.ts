/**
 * Compares Merkle trees to find the key ranges in which a follower is out of date. This is needed when the follower was
 * down for so long that the leader no longer has the list of changes that it missed. Comparisons are queued per
 * follower, and a few run at a time.
 */
import type { ReplicaComparisonRequest, RunningReplicaComparison } from '@torc/cluster/replication/changes';
import { COMPARISON_WITH_ALL_RANGES_DIFFERING } from '@torc/cluster/replication/protocol-context';
import { PerFollowerJobQueues } from '../pacing/per-follower-job-queues.ts';
import type { LeaderMerkleTrees, LeaderMerkleTreesDeps } from './leader-merkle-trees.ts';

/** Concurrent comparisons for each follower: enough to hide the round trips. */
const MAX_AT_ONCE = 4;

/**
 * If partitions are smaller than this on average, a lagging follower is sent a full copy instead of comparing Merkle
 * trees. The copy needs fewer round trips, and costs few extra bytes.
 */
const SMALL_BYTES = 32 * 1024;

export class CatchUpMerkleComparer {
  readonly #deps: LeaderMerkleTreesDeps;
  readonly #trees: LeaderMerkleTrees;
  readonly #onDone: () => void;
  readonly #queues: PerFollowerJobQueues;

  constructor(deps: LeaderMerkleTreesDeps, trees: LeaderMerkleTrees, onDone: () => void) {
    this.#deps = deps;
    this.#trees = trees;
    this.#onDone = onDone;
    this.#queues = new PerFollowerJobQueues(deps.node.ports.clock, MAX_AT_ONCE);
  }

  /**
   * Queues a Merkle tree comparison with a follower, and returns an object that receives the result later. The
   * replication protocol calls this method in the middle of its own work, so the method must not read records or commit
   * a log batch before it returns.
   */
  compare(request: ReplicaComparisonRequest): RunningReplicaComparison {
    const { partition, follower } = request;
    if (!this.#deps.peers.isConnected(follower) || this.#isSmall(partition))
      return COMPARISON_WITH_ALL_RANGES_DIFFERING;
    const comparison: { differing: RunningReplicaComparison['differing'] } = { differing: undefined };
    this.#queues.add(follower, partition, async () => {
      const ranges = await this.#trees.rangesToCopy(request);
      comparison.differing = ranges ?? 'all';
      if (ranges !== undefined) this.#deps.node.ports.probe.reached('trees: a copy has only what differs');
      this.#onDone();
    });
    return comparison;
  }

  #isSmall(partition: number): boolean {
    const { engine, ports } = this.#deps.node;
    const sizeBytes = engine.parts.versionSet.liveBytes + engine.parts.memtables.usedBytes;
    const { bits } = this.#deps.partitions().shareOf(partition);
    return sizeBytes < SMALL_BYTES * 2 ** bits && !ports.probe.cruel('trees-for-small-copies');
  }
}
