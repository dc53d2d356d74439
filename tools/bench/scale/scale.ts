/** `npm run bench -- scale`: whether a SET costs more messages and syncs as a simulated ring grows. */
import { replicaPartnerCountsByNode } from '@torc/cluster/placement/copysets';
import { replicaEditsOf } from '@torc/cluster/placement/moves';
import { type PlacementGoal, planReplicas } from '@torc/cluster/placement/plan';
import { targetPartitionBits } from '@torc/cluster/ring/doubling';
import { addMember, changeMember, doublePartitions, type NewMember } from '@torc/cluster/topology/edits';
import { changeReplicas } from '@torc/cluster/topology/replica-edits';
import type { Topology } from '@torc/cluster/topology/topology';
import { DEFAULT_PARTITION_COUNT } from '@torc/node/membership/first-topology';
import { buildInitialTopology } from '@torc/sim/cluster/cluster-world';
import { measureWriteCost, type MessagesAndSyncsPerWrite } from '@torc/sim/cluster/write-cost';
import { nodeNames } from '../ring.ts';
import { writeResult } from '../run-folder.ts';
import { ratioText, renderTable } from '../text.ts';
import type { Placement, ScaleOptions } from './options.ts';

/**
 * The performance target. At every ring size, a SET may cost at most this many times the messages and disk syncs that
 * it costs at the first size measured.
 */
const AIM = 1.2;
const FOUNDERS = 3;

interface ScaleRow extends MessagesAndSyncsPerWrite {
  readonly placement: Placement;
  readonly pipeline: number;
  readonly nodes: number;
  readonly maxPartners: number;
  /** Messages per SET at this ring size, divided by messages per SET at the first ring size that was measured. */
  readonly messagesRatio: number;
  readonly syncsRatio: number;
}

export async function benchScale(options: ScaleOptions): Promise<void> {
  const { connectionsPerNode, samples, seed } = options;
  const rows: ScaleRow[] = [];
  for (const placement of options.placements) {
    for (const pipeline of options.pipelines) {
      let baseline: MessagesAndSyncsPerWrite | undefined;
      for (const nodes of options.sizes) {
        process.stderr.write(`${placement}, pipeline ${pipeline}, ${nodes} nodes\n`);
        const topology = ringOf(nodes, placement);
        const cost = await measureWriteCost(topology, { connectionsPerNode, pipeline, samples }, seed);
        baseline ??= cost;
        const messagesRatio = cost.messagesPerSet / baseline.messagesPerSet;
        const syncsRatio = cost.syncsPerSet / baseline.syncsPerSet;
        const maxPartners = maxPartnersIn(topology);
        rows.push({ placement, pipeline, nodes, maxPartners, ...cost, messagesRatio, syncsRatio });
      }
    }
  }
  process.stdout.write(report(options, rows));
  writeResult(options.jsonFile, { bench: 'scale', connectionsPerNode, samples, seed, aim: AIM, rows });
}

function ringOf(nodes: number, placement: Placement): Topology {
  const members = nodeNames(nodes).map((id): NewMember => ({ id, host: id, rack: 'rack', dc: 'dc', weight: 100 }));
  const founded = buildInitialTopology({
    members: members.slice(0, FOUNDERS),
    partitionBits: Math.log2(DEFAULT_PARTITION_COUNT),
    classes: [{ name: 'default', replicaCount: 3, replicaCountByDc: [] }],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'default' }],
  });
  const later = members.splice(placement === 'regrown' ? Math.ceil(0.8 * nodes) : nodes);
  const grown = members.slice(FOUNDERS).reduce(withMember, founded);
  return placement === 'grown' ? grown : later.reduce(withMember, replanned(grown, 'few-partners'));
}

/** Adds a member to the topology as `torc add` would, and splits the partitions if the larger ring needs that. */
function withMember(topology: Topology, member: NewMember): Topology {
  const joined = changeMember(addMember(topology, member), topology.nextActor, { state: 'active' });
  const placed = replanned(joined, 'few-moves');
  return placed.partitionBits < targetPartitionBits(placed) ? doublePartitions(placed) : placed;
}

function replanned(topology: Topology, goal: PlacementGoal): Topology {
  return changeReplicas(topology, replicaEditsOf(topology, planReplicas(topology, goal)));
}

function maxPartnersIn({ classes }: Topology): number {
  const rows = classes.flatMap(({ placements }) =>
    placements.map(({ replicas }) => replicas.map(({ actor }) => actor)),
  );
  return Math.max(...replicaPartnerCountsByNode(rows).values());
}

function report({ connectionsPerNode, sizes }: ScaleOptions, rows: readonly ScaleRow[]): string {
  const heading = [
    'placement',
    'pipeline',
    'nodes',
    'most partners',
    'messages',
    'ratio',
    'syncs',
    'ratio',
    `aim <= ${AIM}`,
  ];
  const cells = rows.map((row) => [
    row.placement,
    ...[row.pipeline, row.nodes, row.maxPartners].map(String),
    row.messagesPerSet.toFixed(3),
    ratioText(row.messagesRatio),
    row.syncsPerSet.toFixed(4),
    ratioText(row.syncsRatio),
    row.nodes === sizes[0] ? '' : Math.max(row.messagesRatio, row.syncsRatio) <= AIM ? 'met' : 'MISSED',
  ]);
  const title = `All nodes together, for one SET; ${connectionsPerNode} connections for each node; ratios over ${sizes[0]} nodes`;
  return `${title}\n\n${renderTable(heading, cells)}`;
}
