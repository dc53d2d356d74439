/** Proposes a split of all partitions while there are fewer than 16 for each member (`docs/internals/doubling.md`). */
import { targetPartitionBits } from '@torc/cluster/ring/doubling';
import { doublePartitions } from '@torc/cluster/topology/edits';
import { allowsMembershipChanges, type PartitionPlacement, type Topology } from '@torc/cluster/topology/topology';
import { runInBackground } from '@torc/storage/background-errors';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { TopologyChangeProposer } from './topology-change-proposer.ts';
import type { Peers } from '../peers/peers.ts';

/**
 * Delay before a partition split is proposed. A command in flight may be addressed to a hash range that the split would
 * divide between two partitions. The delay lets such commands finish first.
 */
const DUE_MS = 3000;
const PROPOSE_MS = 5000;

export interface PartitionSplitProposerDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring'> {
  readonly peers: Pick<Peers, 'handlers' | 'isDown'>;
  readonly changes: TopologyChangeProposer;
  /** Overrides the default of 16 partitions per member, for simulations. */
  readonly perMember: number | undefined;
}

export class PartitionSplitProposer {
  readonly #deps: PartitionSplitProposerDeps;
  #wanted: { readonly bits: number; readonly sinceMs: number } | undefined;
  #isProposing = false;

  constructor(deps: PartitionSplitProposerDeps) {
    this.#deps = deps;
  }

  begin(): void {
    this.#deps.peers.handlers.onRound(() => this.#round());
  }

  #round(): void {
    const { changes, clock, perMember, ring } = this.#deps;
    const [bits, nowMs] = [targetPartitionBits(ring.topology, perMember), clock.monotonicMs()];
    if (this.#wanted?.bits !== bits) this.#wanted = { bits, sinceMs: nowMs };
    if (this.#isProposing || nowMs - this.#wanted.sinceMs < DUE_MS) return;
    if (!changes.isLeading || !isDue(ring.topology, bits)) return;
    if (ring.topology.classes.every(({ placements }) => placements.every((placement) => this.#canElect(placement))))
      void runInBackground(clock, this.#propose(bits));
  }

  /**
   * Whether a majority of the partition's voting replicas is up, which a split requires. A split starts a new replica
   * configuration, so a new leader must be elected. Without a majority that election would fail. The dead replicas
   * could not be replaced either, because that is allowed only after a leader has served.
   */
  #canElect({ replicas }: PartitionPlacement): boolean {
    const { peers, ring } = this.#deps;
    const counted = replicas.filter((replica) => replica.counted);
    const up = counted.filter(({ actor }) => actor === ring.actor || !peers.isDown(actor));
    return counted.length === 0 || 2 * up.length > counted.length;
  }

  async #propose(bits: number): Promise<void> {
    const { changes, clock, probe } = this.#deps;
    this.#isProposing = true;
    try {
      const change = (now: Topology): Topology | undefined => (isDue(now, bits) ? doublePartitions(now) : undefined);
      if (await changes.propose(change, clock.monotonicMs() + PROPOSE_MS)) probe.reached('doubling: proposed');
    } finally {
      this.#isProposing = false;
    }
  }
}

/**
 * Whether the ring has fewer than 2^`bits` partitions and may split them. Splitting requires a topology format version
 * that supports membership changes.
 */
function isDue(topology: Topology, bits: number): boolean {
  return allowsMembershipChanges(topology) && topology.partitionBits < bits;
}
