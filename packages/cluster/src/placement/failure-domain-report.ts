/**
 * The state of a ring's data centres and zones, and the failures that it survives with the members that are up. A zone
 * is a rack of the topology. The field names are public: `torc status` and `torc replicas` print them.
 */
import { membersInService } from '../topology/out-of-service.ts';
import { formatReplicationFactor, replicationFactorOf } from '../topology/replication-factor.ts';
import type { Member, Topology } from '../topology/topology.ts';
import { countedRows, type FaultTolerance, faultToleranceOf } from './fault-tolerance.ts';

/** With fewer replicas, no placement survives a failure. */
const MIN_REPLICAS_TO_SURVIVE = 3;

const NO_TOLERANCE: FaultTolerance = { hosts: 0, anyRack: false, dcs: [] };

export interface FailureDomainStatus {
  readonly dc: string;
  /** Null for the data centre as a whole. */
  readonly zone: string | null;
  readonly members: readonly string[];
  /** Whether all of its members are down. */
  readonly isDown: boolean;
  /** The number of voting replicas. */
  readonly replicas: number;
  /**
   * The partitions that have half or more of their replicas here. Risks that the operator chose are not counted: fewer
   * than three replicas, a single data centre, or a replica count for each data centre.
   */
  readonly partitionsAtRisk: number;
}

interface CurrentFaultTolerance {
  /** The names of the members that are down. */
  readonly down: readonly string[];
  /** The voting replicas that are down or being rebuilt. */
  readonly unavailableReplicas: number;
  readonly partitionsWithoutMajority: number;
  /** The further failures that every partition survives. */
  readonly survives: FaultTolerance;
}

export interface FailureDomainReport extends CurrentFaultTolerance {
  readonly factor: string;
  /** Each data centre, followed by its zones if it has several. */
  readonly domains: readonly FailureDomainStatus[];
}

export function failureDomainReportOf(topology: Topology, down: ReadonlySet<number>): FailureDomainReport {
  return {
    factor: formatReplicationFactor(replicationFactorOf(topology)),
    ...currentFaultToleranceOf(topology, down),
    domains: domainStatusesOf(topology, down),
  };
}

function currentFaultToleranceOf(topology: Topology, down: ReadonlySet<number>): CurrentFaultTolerance {
  const { classes, members } = topology;
  const rows = countedRows(topology);
  const available = classes.flatMap(({ placements }) =>
    placements.map(({ replicas }) =>
      replicas
        .filter(({ actor, counted, rebuilding }) => counted && !rebuilding && !down.has(actor))
        .map(({ actor }) => actor),
    ),
  );
  const partitionsWithoutMajority = rows.filter((row, at) => 2 * (available[at]?.length ?? 0) <= row.length).length;
  const up = members.filter(({ actor }) => !down.has(actor));
  return {
    down: members.filter(({ actor }) => down.has(actor)).map(({ id }) => id),
    unavailableReplicas: rows.flat().length - available.flat().length,
    partitionsWithoutMajority,
    survives: partitionsWithoutMajority > 0 ? NO_TOLERANCE : faultToleranceOf(up, rows, available),
  };
}

function domainStatusesOf(topology: Topology, down: ReadonlySet<number>): FailureDomainStatus[] {
  const { replicaCount, replicaCountByDc } = replicationFactorOf(topology);
  const spreadsOverDcs =
    replicaCountByDc.length === 0 && new Set(membersInService(topology).map(({ dc }) => dc)).size > 1;
  const rows = countedRows(topology);
  // A move within a zone briefly gives it two of four replicas, which is no reason for a warning.
  const settled = rows.filter(({ length }) => length >= MIN_REPLICAS_TO_SURVIVE && length <= replicaCount);
  const statusOf = (dc: string, zone: string | null, members: readonly Member[]): FailureDomainStatus => {
    const actors = new Set(members.map(({ actor }) => actor));
    const heldIn = (row: readonly number[]): number => row.reduce((sum, actor) => sum + Number(actors.has(actor)), 0);
    const checked = zone !== null || spreadsOverDcs ? settled : [];
    return {
      dc,
      zone,
      members: members.map(({ id }) => id),
      isDown: members.every(({ actor }) => down.has(actor)),
      replicas: rows.reduce((sum, row) => sum + heldIn(row), 0),
      partitionsAtRisk: checked.filter((row) => 2 * heldIn(row) >= row.length).length,
    };
  };
  return sortedGroupsOf(topology.members, 'dc').flatMap(([dc, inDc]) => {
    const zones = sortedGroupsOf(inDc, 'rack');
    return [
      statusOf(dc, null, inDc),
      ...(zones.length > 1 ? zones.map(([zone, inZone]) => statusOf(dc, zone, inZone)) : []),
    ];
  });
}

function sortedGroupsOf(members: readonly Member[], level: 'dc' | 'rack'): [string, Member[]][] {
  return [...Map.groupBy(members, (member) => member[level])].sort(([a], [b]) => (a < b ? -1 : 1));
}
