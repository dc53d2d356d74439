/** Derives the state of the ring from its members' reports, with the same rules as `torc status`. */
import type { NodeLoadMetrics, NodeState, NodeSummary, ClusterOverview } from '@torc/dashboard/model';
import type { MissingDashboardReportReason } from '@torc/ring/peers/peer-dashboard-reports';
import {
  type NodeStatusWithClockOffset,
  type ClusterView,
  type ReportedRingStatus,
  mergePartitionLeaderReports,
  partitionCountsOf,
} from '../../health/cluster-view.ts';
import { unmetLevelProblems } from '../../health/availability.ts';
import { replicationLagOf, replicationBacklogOf } from '../../health/replication-backlog.ts';
import { ringProblems, ringWarnings, standaloneProblems, standaloneWarnings } from '../../health/problems.ts';
import { membershipChangeText } from '../../health/change-text.ts';
import { crossSlotSummaryOf, intentText } from '../../health/cross-slot-summary.ts';
import { domainOutages, failureDomainSummary, failureDomainWarnings } from '../../health/failure-domains.ts';
import { waitingSummaryOf } from '../../health/waiting-summary.ts';
import { AskError } from '../../net/ask-server.ts';
import { healthHeadlineOf } from './headline.ts';
import type { CollectedMemberHealthReports } from './collect-reports.ts';
import { type BackgroundTaskBacklog, TaskProgressEstimator } from './task-progress-estimator.ts';

/** A larger ring is drawn from a sample of its partitions. */
const MAX_DRAWN_PARTITIONS = 512;

/** An embedded member counts as up, although it has no figures. */
const STATES: Readonly<Record<MissingDashboardReportReason, NodeState>> = {
  unreachable: 'down',
  'timed-out': 'not responding',
  starting: 'starting',
  unsupported: 'up',
};

type Member = ReportedRingStatus['members'][number];

/** The part of the overview that follows from the members' current statuses. */
type RingOverview = Omit<ClusterOverview, 'budgets' | 'errors' | 'marks'>;

export class ClusterOverviewBuilder {
  readonly #tasks = new TaskProgressEstimator();
  /** Since when some replica has been without a leader in every survey. */
  #leaderlessSinceMs: number | undefined;

  /** `survey` must have details, and `own` is the status in this node's report. */
  build(
    survey: CollectedMemberHealthReports,
    own: NodeStatusWithClockOffset,
    loads: ReadonlyMap<string, NodeLoadMetrics>,
  ): RingOverview {
    const { self, missing } = survey;
    const { timeMs, version, ring, changes = [] } = own;
    if (ring === undefined) return { timeMs, self, version, ...standalone(survey, own, loads) };
    const view = viewOf(survey, ring);
    const { classes } = mergePartitionLeaderReports(view);
    const down = new Set(
      ring.members.filter(({ node }) => missing.get(node) === 'unreachable').map(({ actor }) => actor),
    );
    const led = classes.flatMap(({ leaders }) => leaders).filter((leader) => !down.has(leader));
    const nodes = nodeViews(survey, view, led, loads);
    const tasks = this.#tasks.track(timeMs, backlogsOf(survey, own, view));
    this.#leaderlessSinceMs =
      replicationBacklogOf(view).leaderless > 0 ? (this.#leaderlessSinceMs ?? timeMs) : undefined;
    // The headline has its own words for the members that are down or starting.
    const members = ring.members.filter(({ node }) => view.answers.has(node));
    const headline = healthHeadlineOf({
      nodes,
      withoutMajority: countWithoutMajority(ring, down),
      unmetLevels: unmetLevelProblems(view),
      hasLostData: [...view.answers.values()].some(
        (one) => 'ring' in one && (one.ring?.dataLoss ?? one.ring?.lostWrites) !== undefined,
      ),
      leaderlessMs: timeMs - (this.#leaderlessSinceMs ?? timeMs),
      // All users get the same headline, so it names no keys.
      problems: [...ringProblems({ ...view, ring: { ...ring, members } }), ...ringWarnings(view, () => false)],
      outages: domainOutages(ring.failureDomains, (node) =>
        nodes.some(({ name, state }) => name === node && state === 'down'),
      ),
      risks: failureDomainWarnings(ring),
      changes: tasks.slice(0, changes.length),
      unchecked: [...missing.keys()].filter((node) => missing.get(node) === 'unsupported'),
    });
    const leaders = sampled(classes[0]?.leaders ?? []).map((leader) =>
      down.has(leader) ? -1 : ring.members.findIndex(({ actor }) => actor === leader),
    );
    const crossSlot = crossSlotActivityOf(view);
    const waiting = waitingSummaryOf(view.answers.values());
    const layout = { ...partitionCountsOf(ring), replication: failureDomainSummary(ring) };
    return { timeMs, self, version, headline, nodes, ...layout, leaders, tasks, crossSlot, waiting };
  }
}

function standalone(
  survey: CollectedMemberHealthReports,
  own: NodeStatusWithClockOffset,
  loads: ReadonlyMap<string, NodeLoadMetrics>,
): Omit<RingOverview, 'timeMs' | 'self' | 'version'> {
  const name = survey.self;
  const counts = { replicas: 1, leads: 1, silentMs: 0, missedWrites: 0, freeDiskBytes: freeDiskBytesOf(name, survey) };
  const nodes: NodeSummary[] = [
    { name, location: '', state: 'up', keys: own.engine.keys, ...counts, load: loads.get(name) ?? null },
  ];
  return {
    headline: healthHeadlineOf({ nodes, problems: [...standaloneProblems(own), ...standaloneWarnings(own)] }),
    nodes,
    partitions: 0,
    unshardedPartitions: 0,
    replication: '',
    leaders: [0],
    tasks: [],
    crossSlot: null,
    waiting: waitingSummaryOf([own]),
  };
}

function crossSlotActivityOf(view: ClusterView): ClusterOverview['crossSlot'] {
  const summary = crossSlotSummaryOf(view);
  if (summary === undefined) return null;
  const { totals: _, oldestIntent: oldest, ...figures } = summary;
  return { ...figures, oldestIntent: oldest && `The oldest intent, on ${oldest.node}, is ${intentText(oldest)}.` };
}

/** `led` has the id of the leader of each partition that has one. */
function nodeViews(
  survey: CollectedMemberHealthReports,
  view: ClusterView,
  led: readonly number[],
  loads: ReadonlyMap<string, NodeLoadMetrics>,
): NodeSummary[] {
  const { missing } = survey;
  const { members } = view.ring;
  const hasLocations = new Set(members.map(({ dc, rack }) => `${dc}/${rack}`)).size > 1;
  const byLeader = Map.groupBy(led, (leader) => leader);
  return members.map((member) => {
    const { node: name } = member;
    // A node becomes a member shortly before it first connects.
    const isJoining = member.seats === 0 && member.gossip.facts === undefined;
    const why = isJoining && missing.get(name) === 'unreachable' ? 'starting' : missing.get(name);
    return {
      name,
      location: hasLocations ? `${member.dc}/${member.rack}` : '',
      state: why === undefined ? stateOf(member, view) : STATES[why],
      replicas: member.seats,
      keys: survey.reports.get(name)?.details?.status.engine.keys ?? null,
      leads: byLeader.get(member.actor)?.length ?? 0,
      silentMs: member.gossip.silentMs,
      missedWrites: replicationLagOf(name, view).writes,
      freeDiskBytes: freeDiskBytesOf(name, survey),
      load: loads.get(name) ?? null,
    };
  });
}

function freeDiskBytesOf(node: string, { reports }: CollectedMemberHealthReports): number | null {
  return reports.get(node)?.details?.freeDiskBytes ?? null;
}

function viewOf({ reports, missing }: CollectedMemberHealthReports, ring: ReportedRingStatus): ClusterView {
  const answers = new Map<string, NodeStatusWithClockOffset | AskError>();
  for (const [node, { details }] of reports) if (details !== undefined) answers.set(node, details.status);
  for (const [node, why] of missing) if (why === 'timed-out') answers.set(node, new AskError('a request timed out'));
  return { ring, places: {}, answers };
}

function stateOf({ node, state, fillingSeats, dcState, quiescedUntilMs }: Member, view: ClusterView): NodeState {
  const answer = view.answers.get(node);
  const standing = answer instanceof AskError ? undefined : answer?.ring?.standing;
  if (state === 'leaving') return state;
  if (standing === 'suspect' || fillingSeats > 0) return 'rebuilding';
  if (standing !== 'sound') return 'starting';
  if (replicationLagOf(node, view).replicas > 0) return 'catching up';
  if (dcState !== undefined) return 'out of service';
  return quiescedUntilMs === undefined ? 'up' : 'quiesced';
}

/** The membership changes come first. */
function backlogsOf(
  { reports }: CollectedMemberHealthReports,
  { changes = [] }: NodeStatusWithClockOffset,
  view: ClusterView,
): BackgroundTaskBacklog[] {
  const { members, moves } = view.ring;
  const moving = changes.map((change) => ({
    title: `Change ${change.id} (${membershipChangeText(change)})`,
    unit: 'replicas',
    left: change.replicasLeft,
    start: { total: change.replicas, timeMs: change.beganMs },
    waitsFor: change.state === 'paused' ? 'an operator, because it is paused' : change.waitsFor,
  }));
  const backlog = (
    title: string,
    unit: string,
    left: number,
    waitsFor: string | null = null,
  ): BackgroundTaskBacklog[] => (left === 0 ? [] : [{ title, unit, left, waitsFor }]);
  const repairs = [...reports.values()].reduce((sum, { details }) => sum + (details?.queuedRepairs ?? 0), 0);
  const { hints, leaderless } = replicationBacklogOf(view);
  const copying = [
    ...backlog('Moving replicas', 'replicas', moves.underWay),
    ...members
      .filter(({ node }) => reports.has(node))
      .flatMap(({ node, fillingSeats }) =>
        fillingSeats > 0
          ? backlog(`Rebuilding ${node}`, 'replicas', fillingSeats)
          : backlog(`Catching up ${node}`, 'replicas', replicationLagOf(node, view).replicas),
      ),
  ];
  return [
    // A membership change causes all kinds of copying, in batches that would only repeat its progress.
    ...(moving.length > 0 ? moving : copying),
    ...backlog('Repairing', 'partitions', repairs),
    ...backlog('Delivering hints', 'writes', hints, leaderless > 0 ? 'their partitions to have a leader' : null),
  ];
}

function countWithoutMajority({ classes }: ReportedRingStatus, down: ReadonlySet<number>): number {
  if (down.size === 0) return 0;
  // A negative id marks a replica that is being rebuilt, which cannot vote. It counts towards the total unless it is
  // an additional one, which a move is creating.
  const hasMajority = (replicas: readonly number[], replicaCount: number): boolean => {
    const complete = replicas.filter((actor) => actor > 0);
    const voters = Math.max(complete.length, Math.min(replicaCount, replicas.length));
    return 2 * complete.filter((actor) => !down.has(actor)).length > voters;
  };
  return classes.flatMap(({ seats, copies: replicaCount }) =>
    seats.filter((replicas) => !hasMajority(replicas, replicaCount)),
  ).length;
}

function sampled(leaders: readonly number[]): number[] {
  const step = Math.ceil(leaders.length / MAX_DRAWN_PARTITIONS);
  return leaders.filter((_, at) => at % step === 0);
}
