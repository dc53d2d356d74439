/**
 * Example values for the agreement tests: a two-member topology, its successor, and a vote for that successor. The
 * fixtures hold their encodings.
 */
import type { Vote } from '../../src/agreement/messages.ts';
import { addMember, bootstrap, changeMember, withNextEpoch } from '../../src/topology/edits.ts';
import { withHistoryEntry } from '../../src/topology/history.ts';
import type { Topology } from '../../src/topology/topology.ts';

export const AUTHOR = { by: 'n1', wallMs: 1_800_000_000_000 } as const;

const place = { rack: 'r', dc: 'd', weight: 100 };
const first = addMember(
  bootstrap({
    clusterId: 'c1',
    formatNumber: 1,
    partitionBits: 1,
    member: { id: 'n1', host: 'h1', ...place },
    classes: [{ name: 'two', replicaCount: 2, replicaCountByDc: [] }],
    buckets: [],
  }),
  { id: 'n2', host: 'h2', ...place },
);

export const EXAMPLE_TOPOLOGY: Topology = withHistoryEntry(first, withNextEpoch(first, {}), AUTHOR);
export const SUCCESSOR_TOPOLOGY: Topology = withHistoryEntry(
  EXAMPLE_TOPOLOGY,
  changeMember(EXAMPLE_TOPOLOGY, 2, { state: 'active' }),
  AUTHOR,
);

export const VOTE: Vote = {
  promised: { placement: 3, count: 2, node: 2 },
  accepted: { term: { placement: 3, count: 1, node: 1 }, document: SUCCESSOR_TOPOLOGY },
};
