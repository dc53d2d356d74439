/**
 * Moves replicas to their planned nodes and to spares, and completes membership changes. It supplies the timers and
 * messages for the logic in `@torc/cluster/moves`.
 *
 * Every member tracks which members are down. The preferred proposer of topology changes collects reports from the
 * others and proposes the next steps. It sends no messages while there is nothing to do.
 */
import { assert } from '@torc/base/assert';
import type { Timer } from '@torc/base/ports/clock';
import { mayHaveMemberChangeToComplete, nextMemberChangeCompletionStep } from '@torc/cluster/moves/change-completion';
import { type TargetPlacement, targetPlacementOf } from '@torc/cluster/placement/target-placement';
import {
  type SimulatorPlantedReplicaMoveBugs,
  nextReplicaMoveSteps,
  type MemberDiskAndReplicaReports,
  type ReplicaMovePlanningInputs,
  partitionsThatMayNeedMoves,
} from '@torc/cluster/moves/next-replica-move-steps';
import { deadLeavingMembers, unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import { type MemberAvailability, MemberAvailabilityTracker } from '@torc/cluster/moves/availability-tracker';
import { concurrentCopiesAt, PACE_INCREMENT } from '@torc/cluster/moves/move-pace';
import { quiescedMembersOf } from '@torc/cluster/topology/out-of-service';
import { changeReplicas, type ReplicaEdit } from '@torc/cluster/topology/replica-edits';
import {
  holdsReplicas,
  MIN_FORMAT_FOR_REPLICA_MOVES,
  type PartitionPlacement,
  type Topology,
} from '@torc/cluster/topology/topology';
import { runInBackground } from '@torc/storage/background-errors';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { Partitions } from '@torc/ring/replication/partitions';
import type { GossipHost } from '@torc/ring/membership/gossip-host';
import type { PeerBootIds } from '@torc/ring/membership/peer-boot-ids';
import { restoreRecordOf } from '@torc/ring/membership/restore-record';
import type { TopologyChangeProposer } from '@torc/ring/membership/topology-change-proposer';
import type { BackgroundWorkPacer } from '@torc/node/pacing/background-work-pacer';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import {
  MemberQueries,
  type MemberQueriesDeps,
  type DiskUsageReplies,
  type ReplicaSurveyReplies,
  storedBytesOf,
} from './member-queries.ts';
import { VoterRepair } from './voter-repair.ts';

export const DEFAULT_MOVE_TO_SPARE_NODE_DELAY_MS = 60_000;

/**
 * Intervals between checks for replica moves that can proceed. `moving` applies for `movingFor` ms after a move has
 * made progress, and `resting` applies otherwise. Each check batches its changes into one new topology, because every
 * topology costs each member several syncs.
 */
const POLL_MS = { resting: 500, moving: 200, movingFor: 2000 };
const PROPOSE_MS = 5000;

/** Below this pace (`move-pace.ts`), steps are taken only every `POLL_MS.resting`. */
const FAST_PACE = 0.5;

export interface ReplicaMoverDeps extends MemberQueriesDeps, PickNodeDependencies<'clock' | 'probe'> {
  readonly gossip: Pick<GossipHost, 'statusOf'>;
  readonly changes: TopologyChangeProposer;
  readonly peerBoots: Pick<PeerBootIds, 'of'>;
  readonly pacer: Pick<BackgroundWorkPacer, 'noteMoves' | 'ringLoad'>;
  /** How long a member must be down before its replicas move to spare nodes. Infinity disables spares. */
  readonly spareAfterMs: number;
  readonly repairsVoters: boolean;
}

type NumberOf = (placementClass: string, partition: number) => number;

export class ReplicaMover {
  readonly queries: MemberQueries;
  readonly #deps: ReplicaMoverDeps;
  readonly #watch: MemberAvailabilityTracker;
  readonly #voterRepair: VoterRepair | undefined;
  readonly #plantedBugs: SimulatorPlantedReplicaMoveBugs;
  #known: { readonly topology: Topology; readonly targetPlacement: TargetPlacement } | undefined;
  #timer: Timer | undefined;
  #steppedMs = Number.NEGATIVE_INFINITY;
  #pace = 0;
  #hasMoves: boolean;
  #isBusy = false;
  #isClosed = false;

  constructor(deps: ReplicaMoverDeps) {
    this.#deps = deps;
    this.queries = new MemberQueries(deps);
    const { changes, clock, ring } = deps;
    this.#voterRepair = deps.repairsVoters
      ? new VoterRepair({ clock, ring, changes, queries: this.queries })
      : undefined;
    this.#watch = new MemberAvailabilityTracker(deps.spareAfterMs);
    this.#plantedBugs = {
      countsUnfilled: deps.probe.planted('move-counted-unfilled'),
      stepsUnserved: deps.probe.planted('move-before-last-in-force'),
      stepsTwice: deps.probe.planted('move-two-steps-at-once'),
      dropsAllSurplus: deps.probe.planted('move-drops-all-surplus'),
      dropsThirdAtOnce: deps.probe.planted('move-drops-third-at-once'),
    };
    this.#hasMoves = hasMoves(deps.ring.topology);
    deps.ring.onChange((topology) => {
      this.#hasMoves = hasMoves(topology);
      if (unfinishedMemberChanges(topology).length > 0) this.#steppedMs = deps.clock.monotonicMs();
    });
  }

  /** The planned assignment of all replicas to nodes. */
  get targetPlacement(): TargetPlacement {
    return this.#homePlanOf(this.#deps.ring.topology);
  }

  /** The members whose downtime has reached the rebalance timeout. A rebalance no longer waits for them. */
  get timedOutMembers(): ReadonlySet<number> {
    return this.#watch.timedOut;
  }

  begin(): void {
    const { clock } = this.#deps;
    const isMoving = clock.monotonicMs() - this.#steppedMs < POLL_MS.movingFor && this.#pace >= FAST_PACE;
    this.#timer = clock.setTimer(isMoving ? POLL_MS.moving : POLL_MS.resting, () => {
      this.begin();
      this.#poll();
    });
  }

  /** Whether this node's failure detector or gossip considers the member down. */
  isDown(actor: number): boolean {
    const { gossip, peers, ring } = this.#deps;
    return actor !== ring.actor && (peers.isDown(actor) || gossip.statusOf(actor).health === 'down');
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #poll(): void {
    const { changes, clock, pacer, ring } = this.#deps;
    if (this.#hasMoves) pacer.noteMoves();
    const members = ring.topology.members.map(({ actor }) => actor);
    const seen = this.#watch.observe(members, (actor) => this.isDown(actor), clock.monotonicMs(), ring.votesByReplicas);
    const quiesced = quiescedMembersOf(ring.topology, clock.wallMs());
    const away = [...seen.away].filter((actor) => !quiesced.has(actor) && !this.#mayHaveUnmergedCopy(actor));
    const presence = { ...seen, away: new Set(away) };
    if (this.#isBusy || !changes.isLeading) return;
    this.#isBusy = true;
    void runInBackground(
      clock,
      this.#round(presence).finally(() => {
        this.#isBusy = false;
      }),
    );
  }

  /**
   * A member that has not started since the ring's restore may have the only copy of some writes, so it gets no spare.
   */
  #mayHaveUnmergedCopy(actor: number): boolean {
    const { engine, peerBoots, probe } = this.#deps;
    if (probe.planted('spare-replaces-unmerged-copy')) return false;
    return peerBoots.of(actor) === undefined && restoreRecordOf(engine) !== undefined;
  }

  async #round(presence: MemberAvailability): Promise<void> {
    if (this.#voterRepair?.isDue(presence.down) === true) await this.#voterRepair.propose();
    if (this.#isClosed || this.#deps.ring.topology.formatNumber < MIN_FORMAT_FOR_REPLICA_MOVES) return;
    await this.#step(presence);
    await this.#endChange(presence);
  }

  async #step(presence: MemberAvailability): Promise<void> {
    const { changes, clock, probe, ring } = this.#deps;
    const situationOf = (topology: Topology): ReplicaMovePlanningInputs => ({
      ...presence,
      topology,
      targetPlacement: this.#homePlanOf(topology),
      flaws: this.#plantedBugs,
    });
    const asked = partitionsThatMayNeedMoves(situationOf(ring.topology)).slice(0, PEER_LIMITS.replicas);
    this.#pace = this.#nextPace(presence);
    if (asked.length === 0) return;
    const [partitions, bits] = [new Partitions(ring.topology), ring.topology.partitionBits];
    const numberOf: NumberOf = (placementClass, index) => partitions.numberAt(placementClass, index) ?? -1;
    const numbers = asked.map(({ placementClass, partition }) => numberOf(placementClass, partition));
    const [surveys, diskUsages] = await Promise.all([
      this.queries.survey(numbers),
      deadLeavingMembers(ring.topology, presence.down).length > 0 ? this.queries.queryDiskUsage(numbers) : undefined,
    ]);
    const reports = reportsOf(surveys, diskUsages, numberOf);
    const size = { memberCount: ring.topology.members.length, replicaBytes: this.#replicaBytes() };
    const maxRebuilds = concurrentCopiesAt(this.#pace, size);
    const stepsAt = (topology: Topology): ReplicaEdit[] =>
      topology.partitionBits === bits ? nextReplicaMoveSteps({ ...situationOf(topology), maxRebuilds }, reports) : [];
    const current = ring.topology;
    const steps = stepsAt(current);
    if (this.#isClosed || steps.length === 0) return;
    const next = this.#withSteps(current, steps);
    // If the topology changes before the proposal is applied, the move steps are recomputed from the newest one.
    // Reusing the members' reports is safe: each names the version of the replica list that it describes, and an
    // outdated report produces no step.
    const change = (now: Topology): Topology | undefined => {
      if (now === current) return next;
      const edits = stepsAt(now);
      return edits.length === 0 ? undefined : this.#withSteps(now, edits);
    };
    if (!(await changes.propose(change, clock.monotonicMs() + PROPOSE_MS))) return;
    this.#steppedMs = clock.monotonicMs();
    if (steps.some(({ kind }) => kind === 'filled' || kind === 'drop')) this.#pace += PACE_INCREMENT;
    for (const { kind } of steps) if (kind !== 'order') probe.reached(`moves: ${kind}`);
  }

  #withSteps(topology: Topology, steps: readonly ReplicaEdit[]): Topology {
    const next = changeReplicas(topology, steps);
    if (Object.values(this.#plantedBugs).includes(true)) return next;
    const [before, after] = [new Partitions(topology), new Partitions(next)];
    for (const { placementClass, partition } of steps) {
      const number = before.numberAt(placementClass, partition) ?? -1;
      const [was, is] = [before.countedOf(number), after.countedOf(number)];
      const changed = [...was, ...is].filter((actor) => was.includes(actor) !== is.includes(actor));
      assert(is.length > 0, 'a partition keeps a counted replica');
      assert(changed.length <= 1, 'the majorities before and after a step overlap');
    }
    return next;
  }

  #nextPace({ down }: MemberAvailability): number {
    const { hasClients, lowestAllowance } = this.#deps.pacer.ringLoad();
    // Moves that restore missing copies are not slowed.
    if (!hasClients || this.#lacksCopies(down)) return 1;
    return this.#hasMoves ? Math.min(this.#pace, lowestAllowance) : 0;
  }

  /** A new member counts as down until it has started, but has no copies yet. */
  #lacksCopies(down: ReadonlySet<number>): boolean {
    return [...down].some((actor) => holdsReplicas(this.#deps.ring.topology, actor));
  }

  /** Estimates the average size of a replica from this node's own. Infinity if it has none. */
  #replicaBytes(): number {
    const { engine, leaders } = this.#deps;
    const { leads, follows } = leaders.overview;
    return leads + follows === 0 ? Infinity : storedBytesOf(engine) / (leads + follows);
  }

  async #endChange({ down }: MemberAvailability): Promise<void> {
    const { changes, clock, ring } = this.#deps;
    const { timedOut } = this.#watch;
    if (this.#isClosed || !mayHaveMemberChangeToComplete(ring.topology, { down, timedOut })) return;
    const diskUsages = await this.queries.queryDiskUsage([]);
    const drained = new Map([...diskUsages].map(([actor, { drainedFor }]) => [actor, drainedFor]));
    const facts = { down, timedOut, up: new Set(diskUsages.keys()), drained, wallMs: clock.wallMs() };
    if (this.#isClosed || nextMemberChangeCompletionStep(ring.topology, facts) === undefined) return;
    await changes.propose((now) => nextMemberChangeCompletionStep(now, facts), clock.monotonicMs() + PROPOSE_MS);
  }

  #homePlanOf(topology: Topology): TargetPlacement {
    if (this.#known?.topology !== topology) this.#known = { topology, targetPlacement: targetPlacementOf(topology) };
    return this.#known.targetPlacement;
  }
}

function hasMoves(topology: Topology): boolean {
  const isReceiving = ({ replicas }: PartitionPlacement): boolean => replicas.some(({ counted }) => !counted);
  return (
    unfinishedMemberChanges(topology).some(({ state }) => state !== 'paused') ||
    topology.classes.some(({ placements }) => placements.some(isReceiving))
  );
}

function reportsOf(
  surveys: ReplicaSurveyReplies,
  diskUsages: DiskUsageReplies | undefined,
  numberOf: NumberOf,
): MemberDiskAndReplicaReports {
  // A former leader may report on a partition as well as the current one. Sort by the version of the replica list, so
  // that the newest report for each partition wins.
  const all = [...surveys.values()].flatMap(({ served }) => served).sort((a, b) => a.placement - b.placement);
  const served = new Map(all.map((report) => [report.partition, report]));
  return {
    rooms: new Map([...surveys].map(([actor, { room }]) => [actor, room])),
    served: (placementClass, partition) => served.get(numberOf(placementClass, partition)),
    reached: ({ placementClass, partition }, actor) => {
      const number = numberOf(placementClass, partition);
      return diskUsages?.get(actor)?.reached.find((one) => one.partition === number)?.placement;
    },
  };
}
