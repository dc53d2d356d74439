/**
 * Moves replicas to spares and home again: the clock and the messages around `@torc/cluster/moves`.
 *
 * Every member watches who is down. The one that leads the topology asks the others for their reports and proposes the
 * next steps, and sends nothing while no partition has a step to take.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Probe } from '@torc/base/ports/probe';
import { MOVES } from '@torc/base/ports/transport';
import { hasSpares, type HomePlan, homePlanKey, homePlanOf } from '@torc/cluster/moves/home';
import { type MoveFlaws, nextSteps, type Reports, type Situation, unsettled } from '@torc/cluster/moves/next-steps';
import { type Presence, PresenceWatch } from '@torc/cluster/moves/presence';
import { edited } from '@torc/cluster/topology/edits';
import { changeReplicas, type ReplicaEdit } from '@torc/cluster/topology/replica-edits';
import { isAgreed, type Topology } from '@torc/cluster/topology/topology';
import { runAside } from '@torc/storage/run-aside';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { Surveyed } from '@torc/wire/peer/move-messages';
import { Partitions } from '../leader/partitions.ts';
import type { GossipHost } from '../membership/gossip-host.ts';
import type { RingView } from '../membership/ring-view.ts';
import type { TopologyChanges } from '../membership/topology-changes.ts';
import type { Answer } from '../peers/peer-request.ts';
import type { Peers } from '../peers/peers.ts';
import { answerSurvey, type SurveyParts } from './survey.ts';

export const DEFAULT_SPARE_AFTER_MS = 60_000;

/**
 * The topology's format number from which replicas move: every member can take part, and none has a copy from before
 * there were leaders, which must not be dropped. The topology says so, because a member that is away cannot.
 */
const MOVES_FORMAT = 3;

/** Between two looks: at rest, and for a while after a step. */
const LOOK_MS = { resting: 500, moving: 100, movingFor: 2000 };
const SURVEY_MS = 1000;
const PROPOSE_MS = 5000;

export interface MoverParts extends SurveyParts {
  readonly clock: Clock;
  readonly probe: Probe;
  readonly ring: RingView;
  readonly peers: Peers;
  readonly gossip: Pick<GossipHost, 'statusOf'>;
  readonly changes: TopologyChanges;
  /** So long a member is down before spares take its replicas. Infinite: they never do. */
  readonly spareAfterMs: number;
}

type Answers = ReadonlyMap<number, Omit<Surveyed, 'id' | 'stamp'>>;

export class Mover {
  readonly #parts: MoverParts;
  readonly #watch: PresenceWatch;
  readonly #flaws: MoveFlaws;
  #known: { readonly topology: Topology; readonly key: string; readonly homePlan: HomePlan } | undefined;
  #timer: Timer | undefined;
  #steppedMs = Number.NEGATIVE_INFINITY;
  #isBusy = false;
  #isClosed = false;

  constructor(parts: MoverParts) {
    this.#parts = parts;
    this.#watch = new PresenceWatch(parts.spareAfterMs);
    this.#flaws = {
      countsUnfilled: parts.probe.planted('move-counted-unfilled'),
      stepsUnserved: parts.probe.planted('move-before-last-in-force'),
    };
  }

  /** Undefined: no replica has ever moved, or can. */
  get homePlan(): HomePlan | undefined {
    const { topology } = this.#parts.ring;
    return topology.formatNumber >= MOVES_FORMAT ? this.#homePlanOf(topology) : undefined;
  }

  begin(): void {
    const { clock } = this.#parts;
    const isMoving = clock.monotonicMs() - this.#steppedMs < LOOK_MS.movingFor;
    this.#timer = clock.setTimer(isMoving ? LOOK_MS.moving : LOOK_MS.resting, () => {
      this.begin();
      this.#look();
    });
  }

  serve(partitions: readonly number[]): Promise<Answer> {
    return Promise.resolve(answerSurvey(this.#parts, partitions));
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #look(): void {
    const { changes, clock, gossip, peers, ring } = this.#parts;
    const isDown = (actor: number): boolean =>
      actor !== ring.actor && (peers.isDown(actor) || gossip.statusOf(actor).health === 'down');
    const members = ring.topology.members.map(({ actor }) => actor);
    const presence = this.#watch.look(members, isDown, clock.monotonicMs());
    if (this.#isBusy || !changes.isLeading) return;
    this.#isBusy = true;
    const round = ring.topology.formatNumber >= MOVES_FORMAT ? this.#step(presence) : this.#allowMoves();
    void runAside(
      clock,
      round.finally(() => {
        this.#isBusy = false;
      }),
    );
  }

  async #allowMoves(): Promise<void> {
    const { changes, clock, peers, ring, spareAfterMs } = this.#parts;
    const { members } = ring.topology;
    if (!isAgreed(ring.topology) || spareAfterMs === Number.POSITIVE_INFINITY) return;
    if (!members.every(({ actor }) => actor === ring.actor || peers.hasFeature(actor, MOVES))) return;
    if (!hasSpares(this.#homePlanOf(ring.topology))) return;
    const answers = await this.#survey([]);
    if (this.#isClosed || !members.every(({ actor }) => answers.get(actor)?.hasOldCopies === false)) return;
    await changes.propose(
      (now) => (now.formatNumber < MOVES_FORMAT ? edited(now, { formatNumber: MOVES_FORMAT }) : undefined),
      clock.monotonicMs() + PROPOSE_MS,
    );
  }

  async #step(presence: Presence): Promise<void> {
    const { changes, clock, probe, ring } = this.#parts;
    const situationOf = (topology: Topology): Situation => {
      return { ...presence, topology, homePlan: this.#homePlanOf(topology), flaws: this.#flaws };
    };
    const asked = unsettled(situationOf(ring.topology)).slice(0, PEER_LIMITS.replicas);
    if (asked.length === 0) return;
    const [partitions, bits] = [new Partitions(ring.topology), ring.topology.partitionBits];
    const numberOf = (placementClass: string, index: number): number =>
      partitions.numberOf({ placementClass, bits, index }) ?? -1;
    const answers = await this.#survey(
      asked.map(({ placementClass, partition }) => numberOf(placementClass, partition)),
    );
    const reports = reportsOf(answers, numberOf);
    const stepsAt = (topology: Topology): ReplicaEdit[] => nextSteps(situationOf(topology), reports);
    const steps = stepsAt(ring.topology);
    if (this.#isClosed || steps.length === 0) return;
    // Reports name their placement numbers, so they allow no step on a newer document that they do not fit.
    const change = (now: Topology): Topology | undefined => {
      const edits = stepsAt(now);
      return edits.length === 0 ? undefined : changeReplicas(now, edits);
    };
    if (!(await changes.propose(change, clock.monotonicMs() + PROPOSE_MS))) return;
    this.#steppedMs = clock.monotonicMs();
    for (const { kind } of steps) if (kind !== 'order') probe.reached(`moves: ${kind}`);
  }

  /** By the members that have answered in time. */
  async #survey(partitions: readonly number[]): Promise<Answers> {
    const { clock, peers, ring } = this.#parts;
    const deadlineMs = clock.monotonicMs() + SURVEY_MS;
    const answers = new Map<number, Omit<Surveyed, 'id' | 'stamp'>>();
    const ask = async (actor: number): Promise<void> => {
      if (actor !== ring.actor && (peers.isDown(actor) || !peers.hasFeature(actor, MOVES))) return;
      const answer = await (actor === ring.actor
        ? this.serve(partitions)
        : peers.ask(actor, { kind: 'survey', partitions }, deadlineMs));
      if (typeof answer !== 'string' && answer.kind === 'surveyed') answers.set(actor, answer);
    };
    await Promise.all(ring.topology.members.map(({ actor }) => ask(actor)));
    return answers;
  }

  #homePlanOf(topology: Topology): HomePlan {
    if (this.#known?.topology === topology) return this.#known.homePlan;
    const key = homePlanKey(topology);
    this.#known = { topology, key, homePlan: this.#known?.key === key ? this.#known.homePlan : homePlanOf(topology) };
    return this.#known.homePlan;
  }
}

function reportsOf(answers: Answers, numberOf: (placementClass: string, partition: number) => number): Reports {
  // A deposed leader may not know yet: the highest placement number stays.
  const all = [...answers.values()].flatMap(({ served }) => served).sort((a, b) => a.placement - b.placement);
  const served = new Map(all.map((report) => [report.partition, report]));
  return {
    rooms: new Map([...answers].map(([actor, { room }]) => [actor, room])),
    served: (placementClass, partition) => served.get(numberOf(placementClass, partition)),
  };
}
