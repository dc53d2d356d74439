/**
 * Replaces voters that would lose their majority in a failure that the data survives. A ring can have such voters from
 * its first topology, after its members have recorded their zones, after a choice during an outage, and after spares
 * have replaced a failed voter's replicas.
 */
import { pendingShardingLayoutSwitchOf } from '@torc/cluster/layout/change-state';
import { repairedVoters } from '@torc/cluster/moves/voters';
import { setVoters } from '@torc/cluster/topology/edits';
import { type Topology, usesTopologyVoting } from '@torc/cluster/topology/topology';
import type { TopologyChangeProposer } from '@torc/ring/membership/topology-change-proposer';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import type { MemberQueries } from './member-queries.ts';

const PROPOSE_MS = 5000;

interface VoterRepairDeps extends PickNodeDependencies<'clock' | 'ring'> {
  readonly changes: TopologyChangeProposer;
  readonly queries: Pick<MemberQueries, 'queryDiskUsage'>;
}

export class VoterRepair {
  readonly #deps: VoterRepairDeps;
  /** Cache key (epoch and down members) of the last check that found nothing to repair. Checks are expensive. */
  #settledFor = '';

  constructor(deps: VoterRepairDeps) {
    this.#deps = deps;
  }

  isDue(down: ReadonlySet<number>): boolean {
    const { topology } = this.#deps.ring;
    const situation = `${topology.epoch} ${[...down].join()}`;
    if (situation === this.#settledFor) return false;
    const up = new Set(topology.members.map(({ actor }) => actor).filter((actor) => !down.has(actor)));
    if (withRepairedVoters(topology, up) !== undefined) return true;
    this.#settledFor = situation;
    return false;
  }

  async propose(): Promise<void> {
    const { changes, clock, queries, ring } = this.#deps;
    // Only members that trust their disks answer this query, and only those can vote.
    const up = new Set((await queries.queryDiskUsage([])).keys());
    if (withRepairedVoters(ring.topology, up) === undefined) return;
    await changes.propose((now) => withRepairedVoters(now, up), clock.monotonicMs() + PROPOSE_MS);
  }
}

function withRepairedVoters(topology: Topology, up: ReadonlySet<number>): Topology | undefined {
  // Any edit would make the attempt to switch a database's layout fail.
  if (!usesTopologyVoting(topology) || pendingShardingLayoutSwitchOf(topology) !== undefined) return undefined;
  const voters = repairedVoters(topology, up);
  return voters && setVoters(topology, voters);
}
