/**
 * Anti-entropy: a leader compares its partitions with their followers by Merkle trees, and repairs differences.
 *
 * Replicas at the same log position are equal unless a disk or the code is at fault, so a difference is counted and
 * logged. Each partition is compared once a day in the background, one after the other, and whenever an operator asks.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { Comparison } from '@torc/cluster/replication/changes';
import type { KeyDifference } from '@torc/cluster/merkle/key-differences';
import { runAside } from '@torc/storage/run-aside';
import { CatchUpComparer } from './catch-up.ts';
import { Digests } from './digests.ts';
import { FollowerTrees } from './follower-trees.ts';
import { KnownDifferences } from './known-differences.ts';
import { LeaderTrees, type LeaderTreesParts, type Urgency } from './leader-trees.ts';

/** All partitions are compared once in this time. */
const ROUND_MS = 24 * 3_600_000;

/** A short interval for simulations, so that comparisons meet every fault. */
const CRUEL_REST_MS = 2000;

/** Interval between checks whether a repair has finished. */
const REPAIR_POLL_MS = 1000;

export interface AntiEntropyParts extends LeaderTreesParts {
  wake(): void;
}

/** How a follower compares with its leader. `unknown`: it is down, behind or damaged. */
export type FollowerVerdict =
  | { readonly follower: number; readonly verdict: 'equal' | 'unknown' }
  | {
      readonly follower: number;
      readonly verdict: 'differs';
      /** How many leaves differ, and the keys of the first of them. */
      readonly leaves: number;
      readonly keys: readonly KeyDifference[];
    };

export interface ComparisonFigures extends Readonly<Record<FollowerVerdict['verdict'], number>> {
  readonly last?: { readonly partition: number; readonly follower: number; readonly leaves: number };
}

export class AntiEntropy {
  readonly follower: FollowerTrees;
  readonly differences: KnownDifferences;
  /** Comparisons with caught-up followers since the start. */
  figures: ComparisonFigures = { equal: 0, differs: 0, unknown: 0 };
  /** Partitions that are to be compared and repaired as soon as possible. */
  readonly #due = new Set<number>();
  /** By partition that is being repaired: the timer that leads to its next comparison. */
  readonly #confirmations = new Map<number, Timer>();
  readonly #parts: AntiEntropyParts;
  readonly #digests: Digests;
  readonly #trees: LeaderTrees;
  readonly #catchUp: CatchUpComparer;
  /** Starts at a random partition, so that a node that restarts often still covers all of them. */
  #step: number;
  readonly #comparesOften: boolean;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(parts: AntiEntropyParts) {
    this.#parts = parts;
    this.#digests = new Digests(parts.node);
    this.differences = new KnownDifferences(parts.node.identity.actor, () => parts.partitions());
    this.follower = new FollowerTrees(parts, this.#digests, (partition) => this.differences.forget(partition));
    this.#trees = new LeaderTrees(parts, this.#digests);
    this.#catchUp = new CatchUpComparer(parts, this.#trees, () => parts.wake());
    this.#comparesOften = parts.node.ports.probe.cruel('trees-compared-often');
    this.#step = parts.random.uint32();
    for (const kind of ['build-tree', 'open-tree', 'digest-keys'] as const) {
      parts.peers.handlers.onRequest(kind, (from, request) => this.follower.serve(from, request));
    }
  }

  /** Begins the rounds in the background. */
  begin(): void {
    const { clock } = this.#parts.node.ports;
    const all = [...this.#parts.partitions().all()];
    this.#step += 1;
    const partition = all[this.#step % all.length]?.partition;
    if (partition === undefined || this.#isClosed) return;
    const step = (): Promise<void> => this.check(partition, 'repair', 'background').then(() => this.begin());
    const restMs = this.#comparesOften ? CRUEL_REST_MS : ROUND_MS / all.length;
    this.#timer = clock.setTimer(restMs, () => void runAside(clock, step()));
  }

  compare(partition: number, follower: number): Comparison {
    return this.#catchUp.compare(partition, follower);
  }

  /** Compares a partition with all its followers. Undefined: this node does not lead it. */
  async check(partition: number, aim: 'verify' | 'repair', urgency: Urgency): Promise<FollowerVerdict[] | undefined> {
    // Not from within the command that asked: a comparison commits what is open.
    await Promise.resolve();
    if (this.#isClosed || this.#parts.leadership()?.canRun(partition) !== true) return undefined;
    const { actor } = this.#parts.node.identity;
    const followers = this.#parts
      .partitions()
      .countedOf(partition)
      .filter((one) => one !== actor);
    if (followers.length === 0) return [];
    const found = await this.#trees.leaves(partition, followers, urgency);
    const verdicts = await Promise.all(followers.map((follower, at) => this.#judge(partition, follower, found[at])));
    // One follower at a time, so that the others keep the majority. The next round finds what is left.
    const first = verdicts.find(({ verdict }) => verdict === 'differs');
    if (aim === 'repair' && first !== undefined) {
      // A follower that is outvoted may have missed a delete whose tombstone is gone: a merge would undo that delete.
      const isOutvoted = verdicts.filter(({ verdict }) => verdict === 'equal').length + 1 > (verdicts.length + 1) / 2;
      this.#parts.leadership()?.maintenance.repair(partition, first.follower, isOutvoted ? 'replace' : 'merge');
      this.#parts.wake();
      this.#confirmRepair(partition, first.follower);
    }
    return verdicts;
  }

  /** Has all partitions that are led here compared and repaired now. Gives how many are waiting for that. */
  repairAll(): number {
    const isRunning = this.#due.size > 0;
    for (const { partition } of this.#parts.partitions().all()) {
      if (this.#parts.leadership()?.canRun(partition) === true) this.#due.add(partition);
    }
    const { size } = this.#due;
    if (!isRunning) void runAside(this.#parts.node.ports.clock, this.#repairDue());
    return size;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const timer of this.#confirmations.values()) timer.cancel();
    this.#digests.close();
  }

  /** Compares the partition once more when the follower has caught up, so that a repaired difference is not reported. */
  #confirmRepair(partition: number, follower: number): void {
    const { clock } = this.#parts.node.ports;
    if (this.#isClosed) return;
    const poll = (): void => {
      this.#confirmations.delete(partition);
      const leadership = this.#parts.leadership();
      if (!this.differences.has(partition)) return;
      if (
        leadership?.canRun(partition) === true &&
        leadership.maintenance.caughtUpFollowers(partition).includes(follower)
      )
        void runAside(clock, this.check(partition, 'verify', 'background'));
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

  async #judge(partition: number, follower: number, leaves: readonly number[] | undefined): Promise<FollowerVerdict> {
    const verdict = leaves === undefined ? 'unknown' : leaves.length === 0 ? 'equal' : 'differs';
    this.figures = { ...this.figures, [verdict]: this.figures[verdict] + 1 };
    this.#parts.node.ports.probe.reached(`trees: ${verdict}`);
    if (leaves === undefined) return { follower, verdict: 'unknown' };
    if (verdict === 'equal') this.differences.remove(partition, follower);
    if (verdict !== 'differs') return { follower, verdict };
    this.differences.add(partition, follower);
    this.figures = { ...this.figures, last: { partition, follower, leaves: leaves.length } };
    const keys = (await this.#trees.keys(partition, follower, leaves)) ?? [];
    return { follower, verdict, leaves: leaves.length, keys };
  }
}
