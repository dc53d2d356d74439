/**
 * Anti-entropy: a leader compares its partitions with their followers using Merkle trees, and repairs differences.
 *
 * Replicas at the same log position are equal unless there is a disk fault or a bug, so every difference is counted and
 * logged. Partitions are compared one at a time in the background, each once a day, and on an operator's request.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { ReplicaComparisonRequest, RunningReplicaComparison } from '@torc/cluster/replication/changes';
import type { KeyDifference } from '@torc/cluster/merkle/key-differences';
import { runInBackground } from '@torc/storage/background-errors';
import { CatchUpMerkleComparer } from './catch-up.ts';
import { DigestReader } from './digests.ts';
import { FollowerMerkleTrees } from './follower-merkle-trees.ts';
import { KnownDivergedFollowers } from './known-diverged-followers.ts';
import { LeaderMerkleTrees, type LeaderMerkleTreesDeps, type ReplicaComparisonUrgency } from './leader-merkle-trees.ts';

/** Duration of one background pass over all partitions. */
const ROUND_MS = 24 * 3_600_000;

/**
 * The pause between background replica comparisons in simulation tests. It is short, so that comparisons are running
 * when the simulator injects its various faults.
 */
const SIMULATED_PAUSE_MS = 2000;

/** Interval for polling whether a repair has finished. */
const REPAIR_POLL_MS = 1000;

export interface AntiEntropyDeps extends LeaderMerkleTreesDeps {
  wake(): void;
}

/** The result of comparing a follower with its leader. `unknown` means that it is down, behind or damaged. */
export type FollowerComparisonVerdict =
  | { readonly follower: number; readonly verdict: 'equal' | 'unknown' }
  | {
      readonly follower: number;
      readonly verdict: 'differs';
      /**
       * `leaves` is the number of Merkle tree leaves that differ. `keys` lists the differing keys in the first few of
       * those leaves.
       */
      readonly leaves: number;
      readonly keys: readonly KeyDifference[];
    };

export interface ReplicaComparisonStats extends Readonly<Record<FollowerComparisonVerdict['verdict'], number>> {
  readonly last?: { readonly partition: number; readonly follower: number; readonly leaves: number };
}

export class AntiEntropy {
  readonly follower: FollowerMerkleTrees;
  readonly differences: KnownDivergedFollowers;
  /** Counts of comparisons by result since the node started, excluding those made for catch-up. */
  figures: ReplicaComparisonStats = { equal: 0, differs: 0, unknown: 0 };
  /** Partitions that are to be compared and repaired as soon as possible. */
  readonly #due = new Set<number>();
  /**
   * For each partition that is being repaired, a timer for comparing its replicas again to confirm that the repair
   * worked.
   */
  readonly #confirmations = new Map<number, Timer>();
  readonly #deps: AntiEntropyDeps;
  readonly #digests: DigestReader;
  readonly #trees: LeaderMerkleTrees;
  readonly #catchUp: CatchUpMerkleComparer;
  /**
   * How far the background comparison has advanced through the partitions. It starts at a random partition, so that a
   * node that restarts often still compares all partitions eventually.
   */
  #step: number;
  readonly #comparesOften: boolean;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(deps: AntiEntropyDeps) {
    this.#deps = deps;
    this.#digests = new DigestReader(deps.node);
    this.differences = new KnownDivergedFollowers(deps.node.identity.actor, () => deps.partitions());
    this.follower = new FollowerMerkleTrees(deps, this.#digests, (partition) => this.differences.forget(partition));
    this.#trees = new LeaderMerkleTrees(deps, this.#digests);
    this.#catchUp = new CatchUpMerkleComparer(deps, this.#trees, () => deps.wake());
    this.#comparesOften = deps.node.ports.probe.cruel('trees-compared-often');
    this.#step = deps.random.uint32();
    for (const kind of ['build-tree', 'open-tree', 'digest-keys', 'digest-ranges'] as const) {
      deps.peers.handlers.onRequest(kind, (from, request) => this.follower.serve(from, request));
    }
  }

  /** Schedules the next background comparison. */
  begin(): void {
    const { clock } = this.#deps.node.ports;
    const all = [...this.#deps.partitions().all()];
    this.#step += 1;
    const partition = all[this.#step % all.length]?.partition;
    if (partition === undefined || this.#isClosed) return;
    const step = (): Promise<void> => this.check(partition, 'repair', 'background').then(() => this.begin());
    const restMs = this.#comparesOften ? SIMULATED_PAUSE_MS : ROUND_MS / all.length;
    this.#timer = clock.setTimer(restMs, () => void runInBackground(clock, step()));
  }

  compare(request: ReplicaComparisonRequest): RunningReplicaComparison {
    return this.#catchUp.compare(request);
  }

  /** Compares a partition with all its followers. Resolves to `undefined` if this node is not its leader. */
  async check(
    partition: number,
    aim: 'verify' | 'repair',
    urgency: ReplicaComparisonUrgency,
  ): Promise<FollowerComparisonVerdict[] | undefined> {
    // Let the caller finish first. A comparison commits the storage engine's open write batch, which must not happen in
    // the middle of the command that called this method.
    await Promise.resolve();
    if (this.#isClosed || this.#deps.leadership()?.canRun(partition) !== true) return undefined;
    const { actor } = this.#deps.node.identity;
    const followers = this.#deps
      .partitions()
      .countedOf(partition)
      .filter((one) => one !== actor);
    if (followers.length === 0) return [];
    const found = await this.#trees.leaves(partition, followers, urgency);
    const verdicts = await Promise.all(
      followers.map((follower, at) => this.#recordVerdict(partition, follower, found[at])),
    );
    // Repair only one follower at a time, so that the other replicas still form a majority. Other followers that differ
    // are repaired after the next comparison.
    const first = verdicts.find(({ verdict }) => verdict === 'differs');
    if (aim === 'repair' && first !== undefined) {
      // If a majority agrees with the leader, replace the follower's data instead of merging it. The follower may have
      // missed a delete whose tombstone has been purged, and a merge would undo that delete.
      const isOutvoted = verdicts.filter(({ verdict }) => verdict === 'equal').length + 1 > (verdicts.length + 1) / 2;
      this.#deps.leadership()?.maintenance.repair(partition, first.follower, isOutvoted ? 'replace' : 'merge');
      this.#deps.wake();
      this.#confirmRepair(partition, first.follower);
    }
    return verdicts;
  }

  /** The number of partitions that wait for an immediate comparison and repair. */
  get queued(): number {
    return this.#due.size;
  }

  /** Queues all partitions that this node leads for immediate comparison and repair. Returns the queue length. */
  repairAll(): number {
    const isRunning = this.#due.size > 0;
    for (const { partition } of this.#deps.partitions().all()) {
      if (this.#deps.leadership()?.canRun(partition) === true) this.#due.add(partition);
    }
    const { size } = this.#due;
    if (!isRunning) void runInBackground(this.#deps.node.ports.clock, this.#repairDue());
    return size;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const timer of this.#confirmations.values()) timer.cancel();
    this.#digests.close();
  }

  /**
   * Waits until the repaired follower has caught up, then compares the partition again. This confirms the repair, and
   * clears the reported difference from the node's status.
   */
  #confirmRepair(partition: number, follower: number): void {
    const { clock } = this.#deps.node.ports;
    if (this.#isClosed) return;
    const poll = (): void => {
      this.#confirmations.delete(partition);
      const leadership = this.#deps.leadership();
      if (!this.differences.has(partition)) return;
      if (
        leadership?.canRun(partition) === true &&
        leadership.maintenance.caughtUpFollowers(partition).includes(follower)
      )
        void runInBackground(clock, this.check(partition, 'verify', 'background'));
      else this.#confirmRepair(partition, follower);
    };
    this.#confirmations.get(partition)?.cancel();
    this.#confirmations.set(partition, clock.setTimer(REPAIR_POLL_MS, poll));
  }

  async #repairDue(): Promise<void> {
    for (const partition of this.#due) {
      await this.check(partition, 'repair', 'urgent');
      this.#due.delete(partition);
    }
  }

  async #recordVerdict(
    partition: number,
    follower: number,
    leaves: readonly number[] | undefined,
  ): Promise<FollowerComparisonVerdict> {
    const verdict = leaves === undefined ? 'unknown' : leaves.length === 0 ? 'equal' : 'differs';
    this.figures = { ...this.figures, [verdict]: this.figures[verdict] + 1 };
    this.#deps.node.ports.probe.reached(`trees: ${verdict}`);
    if (leaves === undefined) return { follower, verdict: 'unknown' };
    if (verdict === 'equal') this.differences.remove(partition, follower);
    if (verdict !== 'differs') return { follower, verdict };
    this.differences.add(partition, follower);
    this.figures = { ...this.figures, last: { partition, follower, leaves: leaves.length } };
    const keys = (await this.#trees.keys(partition, follower, leaves)) ?? [];
    return { follower, verdict, leaves: leaves.length, keys };
  }
}
