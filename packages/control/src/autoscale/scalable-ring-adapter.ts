/** Implements the autoscaler's `ScalableRing` interface on a member. */
import type { ClusterLoadMetrics, UnshardedDatabaseLoad } from '@torc/cluster/autoscale/decide';
import { replicaSpreadViolationOnRemoval } from '@torc/cluster/autoscale/spread-violation';
import { isMajority } from '@torc/cluster/quorum/ring-majority';
import { unshardedDatabases } from '@torc/cluster/topology/database-layout';
import { replicationFactorOf } from '@torc/cluster/topology/replication-factor';
import type { Member, Topology } from '@torc/cluster/topology/topology';
import { shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import { obstacleToSharding } from '@torc/node/usage/multi-slot-usage-record';
import type { RingView } from '@torc/ring/membership/ring-view';
import type { MemberDatabaseStatsReport, MissingMemberReportReason } from '../databases/database-survey.ts';
import { assessShardingSafety } from '../layout/sharding-safety.ts';
import type { RingMember } from '../member.ts';
import type { DatabaseApi } from '../layout/database-api.ts';
import type { MembershipApi } from '../moves/membership-api.ts';
import { type LoadSurvey, type MemberLoad, ringHeat } from '../balancing/load-survey.ts';
import type { ScalableRing, RingLoadSnapshot } from './scalable-ring.ts';

/** The topology label that holds the name of the member that runs the autoscaler. */
const LABEL = 'autoscaler';

export class ScalableRingAdapter implements ScalableRing {
  readonly #ring: RingView;
  readonly #survey: LoadSurvey;
  readonly #membership: MembershipApi;
  readonly #member: RingMember;
  readonly #databases: DatabaseApi;

  constructor(member: RingMember, growth: MembershipApi, databases: DatabaseApi) {
    this.#ring = member.ring;
    this.#survey = member.heat.survey;
    this.#membership = growth;
    this.#member = member;
    this.#databases = databases;
  }

  get self(): string {
    return this.#ring.self?.id ?? '';
  }

  get members(): readonly string[] {
    return this.#ring.topology.members.map(({ id }) => id);
  }

  get activeAutoscaler(): string | undefined {
    return this.#membership.label(LABEL);
  }

  async canRun(member: string): Promise<boolean> {
    const actor = this.#ring.topology.members.find(({ id }) => id === member)?.actor;
    return actor !== undefined && (await this.#survey.of(actor))?.canAutoscale === true;
  }

  async claim(before: string | undefined): Promise<string | undefined> {
    return (await this.#membership.setLabel(LABEL, this.self, { value: before }))?.message;
  }

  async observe(): Promise<RingLoadSnapshot> {
    const { epoch: asked, members } = this.#ring.topology;
    const [byActor, reports] = await Promise.all([this.#survey.all(), this.#member.databases.collect()]);
    const loads = [...byActor.values()];
    const unsharded = unshardedLoads(this.#member, byActor, reports);
    const { classes, epoch } = this.#ring.topology;
    const isChanging =
      this.#membership.list().some(({ endedMs }) => endedMs === null) ||
      shardingLayoutChangeRequestsOf(this.#ring.topology).length > 0;
    const areWhole = classes.every(({ placements }) =>
      placements.every(({ replicas }) => replicas.every(({ rebuilding }) => !rebuilding)),
    );
    const haveAllAnswered = loads.length === members.length;
    const isReplicated = haveAllAnswered && areWhole && loads.every(({ lagging }) => lagging === 0);
    const coversMostReplicas = isMajority(this.#ring.votesByReplicas, (one) => byActor.has(one));
    const empty = membersWithoutReplicas({ classes, members });
    const storing = [...byActor].filter(([actor]) => !empty.some((one) => one.actor === actor)).map(([, load]) => load);
    return {
      observation: {
        ...loadObservation(members.length, loads, storing),
        ...(!haveAllAnswered && { coversMostReplicas }),
        replicas: replicationFactorOf({ classes }).replicaCount,
        ...(empty.length > 0 && { withoutReplicas: empty.map(({ id, dc }) => ({ node: id, dc })) }),
        isChanging,
        isReplicated,
        ...(unsharded.length > 0 && { unsharded }),
      },
      isUnanimous: haveAllAnswered && epoch === asked && loads.every((load) => load.epoch === epoch),
    };
  }

  async planRemoval(member: string): Promise<string | undefined> {
    const plan = await this.#membership.plan({ kind: 'remove', node: member });
    if ('refused' in plan) return plan.message;
    if (!plan.isFullyReplicated || plan.isDead) return 'some partitions are not fully replicated: see torc status';
    const lost = replicaSpreadViolationOnRemoval(this.#ring.topology, member);
    if (lost !== undefined) return `the removal would make replica placement less fault-tolerant: ${lost}`;
    const unknown = plan.members.find(({ node, freeBytes }) => node !== member && freeBytes === null);
    return unknown && `the free disk space of ${unknown.node} is unknown`;
  }

  async remove(member: string): Promise<string | undefined> {
    const change = await this.#membership.apply({ kind: 'remove', node: member }, { requiresReachable: true });
    return 'refused' in change ? change.message : undefined;
  }

  async shard(db: number): Promise<string | undefined> {
    const { safe } = await assessShardingSafety(this.#member.node, [db]);
    if (!safe.includes(db)) return 'the members have not confirmed that it is safe: see torc db';
    const change = await this.#databases.changeLayout([db], 'sharded', 0);
    return typeof change === 'string' ? undefined : change.message;
  }
}

function membersWithoutReplicas({ classes, members }: Pick<Topology, 'classes' | 'members'>): Member[] {
  const dcs = replicationFactorOf({ classes }).replicaCountByDc.map(({ dc }) => dc);
  return dcs.length === 0 ? [] : members.filter(({ dc }) => !dcs.includes(dc));
}

/** `loads` and `reports` are keyed by numeric node id. */
function unshardedLoads(
  { node, ring: { topology }, router }: RingMember,
  loads: ReadonlyMap<number, MemberLoad>,
  reports: ReadonlyMap<number, MemberDatabaseStatsReport | MissingMemberReportReason>,
): UnshardedDatabaseLoad[] {
  const heat = ringHeat(loads.values());
  const allHeat = totalHeat([...loads.values()]);
  const all = unshardedDatabases(topology).map((db): UnshardedDatabaseLoad => {
    const disks = [...loads].map(([actor, { dataBytes, freeBytes }]) => {
      const report = reports.get(actor);
      const bytes = typeof report === 'object' ? report.stored.find((one) => one.db === db)?.bytes : undefined;
      return (bytes ?? 0) / Math.max(1, dataBytes + freeBytes);
    });
    return {
      db,
      copies: topology.classes[0]?.replicaCount ?? 0,
      accesses: thousandths((heat.get(router.partitionAt(db, 0) ?? -1) ?? 0) / allHeat),
      disk: thousandths(Math.max(0, ...disks)),
      obstacle: obstacleToSharding(node.uses.of(db)) ?? null,
    };
  });
  return all.filter(({ accesses, disk }) => accesses > 0 || disk > 0);
}

/**
 * The larger of the summed partition access rates and the nodes' combined command rate. The access rates omit reads
 * that followers serve. Those reads must count too, because adding nodes also helps with them.
 */
function totalHeat(loads: readonly MemberLoad[]): number {
  return Math.max(1, sum([...ringHeat(loads).values()]), sum(loads.map(({ commandsPerSecond }) => commandsPerSecond)));
}

/**
 * Summarizes the members' load reports for the autoscaler. `nodes` is the number of members, and `loads` has a report
 * from each one that answered. `storing` omits the members without replicas, which would dilute the means. Their
 * clients' commands still count, because the other members execute them.
 */
function loadObservation(
  nodes: number,
  loads: readonly MemberLoad[],
  storing: readonly MemberLoad[],
): Omit<ClusterLoadMetrics, 'isChanging' | 'isReplicated' | 'replicas'> {
  const maxOf = (valueOf: (load: MemberLoad) => number): number => Math.max(0, ...loads.map(valueOf));
  const perStoringNode = (values: readonly number[]): number => sum(values) / Math.max(1, storing.length);
  const heat = [...ringHeat(loads).values()];
  const hottest = heat.reduce((max, one) => Math.max(max, one), 0);
  return {
    nodes,
    silent: nodes - loads.length,
    disk: thousandths(maxOf(({ dataBytes, freeBytes }) => dataBytes / Math.max(1, dataBytes + freeBytes))),
    eventLoop: thousandths(perStoringNode(storing.map(({ busyPermille }) => busyPermille / 1000))),
    p99Ms: maxOf(({ p99Us }) => p99Us / 1000),
    commands: Math.round(perStoringNode(loads.map(({ commandsPerSecond }) => commandsPerSecond))),
    hotPartition: thousandths(hottest / totalHeat(loads)),
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function thousandths(share: number): number {
  return Math.round(1000 * share) / 1000;
}
