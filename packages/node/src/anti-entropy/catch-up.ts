/**
 * Tells a leader which ranges a follower lacks that was away for longer than the backlog goes back. Partitions wait in
 * line for each follower, and a few are compared at a time.
 */
import type { Comparison } from '@torc/cluster/replication/changes';
import { ALL_DIFFERS } from '@torc/cluster/replication/protocol-context';
import { runAside } from '@torc/storage/run-aside';
import type { LeaderTrees, LeaderTreesParts } from './leader-trees.ts';
import { rangesBelow } from './replica-parts.ts';

/** For one follower: enough to hide the round trips. */
const MOST_AT_ONCE = 4;

/** Where a node has less than this for each partition, whole copies take fewer rounds and hardly more bytes. */
const SMALL_BYTES = 32 * 1024;

interface Open {
  differing: Comparison['differing'];
}

interface Line {
  /** By partition, the oldest first. */
  readonly waiting: Map<number, Open>;
  running: number;
}

export class CatchUpComparer {
  readonly #parts: LeaderTreesParts;
  readonly #trees: LeaderTrees;
  readonly #onDone: () => void;
  readonly #lines = new Map<number, Line>();

  constructor(parts: LeaderTreesParts, trees: LeaderTrees, onDone: () => void) {
    this.#parts = parts;
    this.#trees = trees;
    this.#onDone = onDone;
  }

  /** Called from within the protocol's turn, so nothing is read or committed before this returns. */
  compare(partition: number, follower: number): Comparison {
    if (!this.#parts.peers.isConnected(follower) || this.#isSmall(partition)) return ALL_DIFFERS;
    const line = this.#lines.get(follower) ?? { waiting: new Map<number, Open>(), running: 0 };
    this.#lines.set(follower, line);
    // One that still waits belongs to a copy that broke off, and nobody looks at it again.
    const comparison: Open = { differing: undefined };
    line.waiting.set(partition, comparison);
    if (line.running < MOST_AT_ONCE) void runAside(this.#parts.node.ports.clock, this.#work(follower, line));
    return comparison;
  }

  async #work(follower: number, line: Line): Promise<void> {
    line.running += 1;
    await Promise.resolve();
    for (const [partition, comparison] of line.waiting) {
      line.waiting.delete(partition);
      const [leaves] = await this.#trees.leaves(partition, [follower], 'copy');
      comparison.differing = leaves === undefined ? 'all' : rangesBelow(leaves, this.#parts.partitions(), partition);
      if (leaves !== undefined) this.#parts.node.ports.probe.reached('trees: a copy has only what differs');
      this.#onDone();
    }
    line.running -= 1;
  }

  #isSmall(partition: number): boolean {
    const { engine, ports } = this.#parts.node;
    const sizeBytes = engine.parts.shelf.liveBytes + engine.parts.memtables.usedBytes;
    const { bits } = this.#parts.partitions().nameOf(partition);
    return sizeBytes < SMALL_BYTES * 2 ** bits && !ports.probe.cruel('trees-for-small-copies');
  }
}
