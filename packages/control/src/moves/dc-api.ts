/** Implements `torc dc` (`docs/operating/data-centres.md`). The field names are public: they appear in its JSON. */
import type { Clock } from '@torc/base/ports/clock';
import { planMemberChange, replicaBytesOf, type DiskUsage } from '@torc/cluster/moves/change-plan';
import {
  DC_REBALANCE_REQUEST,
  type DcEvacuationFenceOrFailbackPlan,
  planDcEvacuationFenceOrFailback,
  type DcEvacuationFenceOrFailbackRequest,
  startDcEvacuationFenceOrFailback,
} from '@torc/cluster/moves/dc-requests';
import type { ReachedPlacements } from '@torc/cluster/moves/fence';
import { MemberChangeRefusal } from '@torc/cluster/moves/requests';
import { mayFenceOthers } from '@torc/cluster/quorum/possible-fence';
import { isMajority, votesByReplicas } from '@torc/cluster/quorum/ring-majority';
import { type DcOutOfServiceState, outOfServiceDcs } from '@torc/cluster/topology/out-of-service';
import type { Topology } from '@torc/cluster/topology/topology';
import {
  type MemberChangePlan,
  type MembershipChangeStatus,
  type RefusedTopologyChange,
  catchTopologyError,
} from '@torc/ring/membership/change-results';
import { Partitions } from '@torc/ring/replication/partitions';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { RingMember } from '../member.ts';
import { ProposedMembershipChange, memberChangeRequestOriginOf } from './proposed-membership-change.ts';
import type { MembershipApi } from './membership-api.ts';

export {
  DC_EVACUATE_FENCE_FAILBACK_ACTIONS,
  type DcEvacuateFenceOrFailbackAction,
} from '@torc/cluster/moves/dc-requests';

export interface DcStatus {
  readonly dc: string;
  readonly state: 'in service' | DcOutOfServiceState;
  readonly members: readonly string[];
  readonly down: readonly string[];
  readonly voters: number;
  readonly replicas: number;
}

export interface DatacenterChangePlan extends MemberChangePlan {
  /**
   * The replication factor of each placement class (a group of databases with the same replication settings), before
   * and after the change.
   */
  readonly copies: readonly { readonly placementClass: string; readonly before: number; readonly after: number }[];
  /**
   * The effect of fencing the data centre, that is, of removing all its replicas at once. `fenced` is the number of
   * partitions that lose replicas. `atRisk` counts the partitions that may lose writes, and `stranded` those with no
   * replica left.
   */
  readonly fenced: number;
  readonly atRisk: number;
  readonly stranded: number;
  /**
   * True if most of the members that vote on the topology are unreachable. Fencing then first appoints new voters, as
   * `torc topology recover` does.
   */
  readonly replacesVoters: boolean;
}

interface RingSurvey {
  readonly diskUsages: ReadonlyMap<string, DiskUsage>;
  readonly sound: ReadonlySet<number>;
  readonly reached: ReachedPlacements;
  /** The numeric ids of the unreachable members. Set only if new members must be appointed to vote on the topology. */
  readonly gone: readonly number[] | undefined;
}

export class DcApi {
  readonly #member: RingMember;
  readonly #membership: MembershipApi;
  readonly #clock: Clock;

  constructor(member: RingMember, growth: MembershipApi, clock: Clock) {
    this.#member = member;
    this.#membership = growth;
    this.#clock = clock;
  }

  list(): DcStatus[] {
    const { mover, ring } = this.#member;
    const { classes, members, voters } = ring.topology;
    const out = outOfServiceDcs(ring.topology);
    const holders = classes.flatMap(({ placements }) => placements.flatMap(({ replicas }) => replicas));
    return [...new Set([...members.map(({ dc }) => dc), ...out.keys()])].sort().map((dc) => {
      const inDc = members.filter((member) => member.dc === dc);
      const actors = new Set(inDc.map(({ actor }) => actor));
      return {
        dc,
        state: out.get(dc) ?? 'in service',
        members: inDc.map(({ id }) => id),
        down: inDc.filter(({ actor }) => mover.isDown(actor)).map(({ id }) => id),
        voters: voters.filter((actor) => actors.has(actor)).length,
        replicas: holders.filter(({ actor }) => actors.has(actor)).length,
      };
    });
  }

  /** Computes the effect of a request without applying it. */
  plan(request: DcEvacuationFenceOrFailbackRequest): Promise<DatacenterChangePlan | RefusedTopologyChange> {
    return catchTopologyError(async () => {
      const { levels, ring } = this.#member;
      const survey = await this.#survey(request);
      const plan = this.#planOf(request, survey);
      // A default level must not block the response to an outage, so it only causes a warning.
      const conflict = await levels.conflictWith(
        planDcEvacuationFenceOrFailback(ring.topology, request, survey.sound).topology,
      );
      if (conflict === undefined) return plan;
      return { ...plan, warnings: [...plan.warnings, `${conflict}: its commands fail until you lower that level`] };
    });
  }

  /**
   * Applies a change to a data centre's status, and resolves once the new topology is agreed. If fencing the data
   * centre may lose writes, the request is rejected unless `acceptsLoss` is set.
   */
  apply(
    request: DcEvacuationFenceOrFailbackRequest,
    acceptsLoss = false,
  ): Promise<MembershipChangeStatus | RefusedTopologyChange> {
    return catchTopologyError(async () => {
      const { changes, ring } = this.#member;
      const survey = await this.#survey(request);
      const allowed = (topology: Topology): DcEvacuationFenceOrFailbackPlan =>
        requireLossAccepted(
          planDcEvacuationFenceOrFailback(topology, request, survey.sound, survey.reached),
          acceptsLoss,
        );
      this.#planOf(request, survey);
      allowed(ring.topology);
      const [danger] = secondMajorityWarnings(ring.topology, request, survey.sound);
      if (danger !== undefined && !acceptsLoss) throw new MemberChangeRefusal('invalid', danger);
      if (survey.gone !== undefined && !(await changes.recover(survey.gone))) {
        throw new MemberChangeRefusal(
          'unavailable',
          'could not appoint new voters, or the set of reachable members has changed: try again',
        );
      }
      const origin = memberChangeRequestOriginOf(ring, this.#clock, survey.diskUsages);
      const replicaBytes = replicaBytesOf(ring.topology, survey.diskUsages);
      const asked = new ProposedMembershipChange(ring.topology, origin, { kind: 'rebalance', node: '' });
      const refusal = await this.#membership.edit(
        asked.idempotent((now) => startDcEvacuationFenceOrFailback(allowed(now), request, origin, replicaBytes)),
      );
      return (
        refusal ??
        (this.#membership.list().find(({ id }) => id === asked.idIn(ring.topology)) as MembershipChangeStatus)
      );
    });
  }

  #planOf(request: DcEvacuationFenceOrFailbackRequest, survey: RingSurvey): DatacenterChangePlan {
    const { gone, sound, reached, diskUsages } = survey;
    const last = this.#member.ring.topology;
    const { topology, changed, atRisk, stranded, reversal } = planDcEvacuationFenceOrFailback(
      last,
      request,
      sound,
      reached,
    );
    const plan = planMemberChange(topology, DC_REBALANCE_REQUEST, diskUsages);
    const copies = topology.classes.map(({ name, homes }, at) => ({
      placementClass: name,
      before: (last.classes[at]?.homes?.[0] ?? last.classes[at]?.placements[0]?.replicas)?.length ?? 0,
      after: homes?.[0]?.length ?? 0,
    }));
    const warnings = [
      ...(reversal === undefined ? [] : [reversal.warning]),
      ...plan.warnings,
      ...secondMajorityWarnings(last, request, sound),
      ...mutualFenceWarnings(last, request, sound),
    ];
    return { ...plan, warnings, copies, fenced: changed, atRisk, stranded, replacesVoters: gone !== undefined };
  }

  async #survey({ action }: DcEvacuationFenceOrFailbackRequest): Promise<RingSurvey> {
    const { changes, mover, ring } = this.#member;
    const [voters, diskUsages] = await Promise.all([changes.plan(), mover.queries.queryDiskUsage([])]);
    if (voters === undefined)
      throw new MemberChangeRefusal('unavailable', 'the topology keeps changing while it is being read: try again');
    const unsound = [...voters.silent, ...voters.doubtful];
    return {
      diskUsages: new Map([...diskUsages].map(([actor, usage]) => [ring.member(actor)?.id ?? '', usage])),
      sound: new Set(voters.base.members.map(({ actor }) => actor).filter((actor) => !unsound.includes(actor))),
      reached: action === 'fence' ? await this.#reachedPlacements() : () => undefined,
      gone: action === 'fence' && voters.verdict === 'possible' ? voters.silent : undefined,
    };
  }

  /** Asks the members under which placement each of their replicas last had a leader. */
  async #reachedPlacements(): Promise<ReachedPlacements> {
    const { mover, node, ring } = this.#member;
    if (node.engine.parts.probe.planted('fence-trusts-last-step')) return () => Number.POSITIVE_INFINITY;
    const partitions = new Partitions(ring.topology);
    const numbers = Array.from(partitions.all(), ({ partition }) => partition);
    const found = new Map<string, number>();
    while (numbers.length > 0) {
      for (const [actor, { reached }] of await mover.queries.queryDiskUsage(numbers.splice(0, PEER_LIMITS.replicas)))
        for (const { partition, placement } of reached) found.set(`${actor} ${partition}`, placement);
    }
    return ({ placementClass, partition }, actor) =>
      ring.topology.partitionBits === partitions.bits
        ? found.get(`${actor} ${partitions.numberAt(placementClass, partition)}`)
        : undefined;
  }
}

/** This also covers a fence that risks no writes, because the affected partitions have no reachable replica at all. */
function secondMajorityWarnings(
  topology: Topology,
  { action, dc }: DcEvacuationFenceOrFailbackRequest,
  sound: ReadonlySet<number>,
): string[] {
  if (action !== 'fence' || mayFenceOthers(votesByReplicas(topology), sound)) return [];
  return [
    `the unavailable members hold most replicas, so they keep their own majority if they still run: make sure that ${dc} is stopped, and use --accept-loss`,
  ];
}

/** Neither of two exact halves can tell whether the other still runs, and each may fence the other. */
function mutualFenceWarnings(
  topology: Topology,
  { action, dc }: DcEvacuationFenceOrFailbackRequest,
  sound: ReadonlySet<number>,
): string[] {
  const votes = votesByReplicas(topology);
  if (action !== 'fence' || !mayFenceOthers(votes, sound) || isMajority(votes, (actor) => sound.has(actor))) return [];
  return [
    `the unavailable members hold half of the replicas, so they can fence this side too: make sure that nobody does that in ${dc}, or the ring splits in two`,
  ];
}

function requireLossAccepted(
  change: DcEvacuationFenceOrFailbackPlan,
  acceptsLoss: boolean,
): DcEvacuationFenceOrFailbackPlan {
  if (change.atRisk === 0 || acceptsLoss) return change;
  throw new MemberChangeRefusal(
    'invalid',
    `${change.atRisk} partitions have no reachable majority, so their latest acknowledged writes may be lost: start more of their replicas, or use --accept-loss`,
  );
}
