/**
 * Works out which failures a placement survives. A partition *survives* a failure if a majority of its replicas
 * remains, so that it serves all commands and has every committed write. The field names are public: `torc replicas`
 * prints them.
 */
import { formatReplicationFactor, replicationFactorOf } from '../topology/replication-factor.ts';
import type { Member, Topology } from '../topology/topology.ts';

export interface FaultTolerance {
  /** The number of hosts that may be down at once, whichever they are. */
  readonly hosts: number;
  /** Whether any one rack may be down. */
  readonly anyRack: boolean;
  /** Any one of these data centres may be down. */
  readonly dcs: readonly string[];
}

export interface ReplicationSummary {
  /** The replication factor, such as `5` or `east=3,west=2`. */
  readonly factor: string;
  /** The fewest and the most replicas that a partition has. */
  readonly minReplicas: number;
  readonly maxReplicas: number;
  readonly survives: FaultTolerance;
  readonly warnings: readonly string[];
}

/** Groups of members by numeric id, each of which needs a majority. */
export type Groups = readonly (readonly number[])[];

/** Returns the voting replicas of every partition. */
export function countedRows({ classes }: Pick<Topology, 'classes'>): Groups {
  return classes.flatMap(({ placements }) =>
    placements.map(({ replicas }) => replicas.filter(({ counted }) => counted).map(({ actor }) => actor)),
  );
}

/** `rows` holds the replicas of each partition. Default: the current ones. */
export function replicationSummaryOf(topology: Topology, rows: Groups = countedRows(topology)): ReplicationSummary {
  const sizes = new Set(rows.map(({ length }) => length));
  const [minReplicas, maxReplicas] = [Math.min(...sizes), Math.max(...sizes)];
  const survives = faultToleranceOf(topology.members, rows);
  return {
    factor: formatReplicationFactor(replicationFactorOf(topology)),
    minReplicas,
    maxReplicas,
    survives,
    warnings: [
      ...countWarnings(minReplicas),
      ...dcWarnings(topology, rows, survives),
      ...voterWarnings(topology, survives),
    ],
  };
}

/** `available` lists each group's members that have not failed. They must be a majority of their group. */
export function faultToleranceOf(
  members: readonly Member[],
  groups: Groups,
  available: Groups = groups,
): FaultTolerance {
  const byActor = new Map(members.map((member) => [member.actor, member]));
  const dcs = new Set(dcsOf(members));
  let [hosts, anyRack] = [Number.POSITIVE_INFINITY, true];
  for (const [at, group] of groups.entries()) {
    const holders = (available[at] ?? []).flatMap((actor) => byActor.get(actor) ?? []);
    const maxLost = holders.length - Math.floor(group.length / 2) - 1;
    // Voters may share a host, and so may two replicas during a move.
    const sharing = holders.length - new Set(holders.map(({ host }) => host)).size;
    hosts = Math.min(hosts, Math.max(maxLost - sharing, 0));
    for (const { dc, rack } of holders) {
      const inDc = holders.filter((holder) => holder.dc === dc);
      if (inDc.length > maxLost) dcs.delete(dc);
      if (inDc.filter((holder) => holder.rack === rack).length > maxLost) anyRack = false;
    }
  }
  return { hosts, anyRack, dcs: [...dcs] };
}

function countWarnings(count: number): string[] {
  if (count === 1)
    return [
      'with 1 replica, a lost or damaged disk loses its keys for good, and they cannot be read while their node is down',
    ];
  if (count === 2)
    return ['2 replicas survive a lost disk, but a partition has no leader while either is down: prefer an odd number'];
  return count % 2 === 0
    ? [`${count} replicas keep a majority through no more failed hosts than ${count - 1}: prefer an odd number`]
    : [];
}

function dcWarnings({ members }: Topology, rows: Groups, survives: FaultTolerance): string[] {
  const dcs = dcsOf(members);
  if (dcs.length === 1) return [];
  return dcs.flatMap((dc) => {
    const inDc = new Set(members.filter((member) => member.dc === dc).map(({ actor }) => actor));
    const shares = rows.map((row) => row.filter((actor) => inDc.has(actor)).length / row.length);
    if (shares.includes(1)) return `${dc} holds all replicas of a partition: if it is lost, so is the data`;
    if (shares.some((share) => share > 0.5))
      return `${dc} holds a majority of the replicas: if it is lost, the latest writes may be lost too, and there is no leader until you run torc dc fence`;
    if (!survives.dcs.includes(dc))
      return `${dc} holds half of the replicas: if it is lost, there is no leader until you run torc dc fence`;
    return shares.includes(0)
      ? `${dc} lacks replicas of some or all keys: its nodes reject local_one and local_quorum for them`
      : [];
  });
}

/**
 * Describes the failures in `survives` that would leave these voters without a majority. Voters that are not in
 * `available` have failed already.
 */
export function lossesFatalToVoters(
  { members, voters }: Pick<Topology, 'members' | 'voters'>,
  survives: FaultTolerance,
  available: readonly number[] = voters,
): string[] {
  const { anyRack, hosts, dcs } = faultToleranceOf(members, [voters], [available]);
  const losses = [
    ...(hosts < survives.hosts ? [`${hosts + 1} of their hosts`] : []),
    ...survives.dcs.filter((dc) => !dcs.includes(dc)),
  ];
  return losses.length === 0 && survives.anyRack && !anyRack ? ['one rack'] : losses;
}

function voterWarnings(topology: Topology, survives: FaultTolerance): string[] {
  return lossesFatalToVoters(topology, survives).map(
    (loss) =>
      `the voters can lose their majority with ${loss}: commands are then served, but no replica is moved or rebuilt`,
  );
}

function dcsOf(members: readonly Member[]): string[] {
  return [...new Set(members.map(({ dc }) => dc))].sort();
}
