/**
 * Moves partition leadership between nodes to even out their load. The decisions are made in
 * `@torc/cluster/balancing/spread-leaders`, and this file supplies the timers and messages.
 *
 * One node coordinates: the member that normally proposes topology changes. While gossip shows that the cluster has
 * client load, the coordinator periodically collects each member's access rate per partition (its *heat*). It then
 * announces which partitions should change leader. An announcement expires after three such rounds, so leadership moves
 * back when the load ends or the coordinator fails.
 */
import { assert } from '@torc/base/assert';
import type { Timer } from '@torc/base/ports/clock';
import {
  NO_LEADER_OVERRIDES,
  BALANCING_THRESHOLDS,
  spreadLeaders,
  type LeaderOverrides,
} from '@torc/cluster/balancing/spread-leaders';
import { runInBackground } from '@torc/storage/background-errors';
import type { AssignLeadersMessage } from '@torc/wire/peer/load-messages';
import { Partitions } from '@torc/ring/replication/partitions';
import type { GossipHost } from '@torc/ring/membership/gossip-host';
import type { TopologyChangeProposer } from '@torc/ring/membership/topology-change-proposer';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import {
  type LoadSurveyDeps,
  type LocalLoadMetricsSource,
  LoadSurvey,
  type MemberLoad,
  ringHeat,
} from './load-survey.ts';

const ROUND_MS = 5000;
const HOLDS_ROUNDS = 3;

/** Leaders move after this many uneven rounds in a row. Heat covers up to 10 s, so two can see one short burst. */
const UNEVEN_ROUNDS = 3;

/**
 * How long clients may take to discover the new leaders after load balancing has moved leadership. Until then they
 * still send commands to the old leaders, and that traffic must not pull leadership back.
 */
const CLIENTS_LEARN_MS = 8000;

export interface HeatBalancerDeps extends LoadSurveyDeps {
  readonly stamps: HybridTimestampSource;
  readonly gossip: Pick<GossipHost, 'statusOf'>;
  readonly changes: TopologyChangeProposer;
}

export class HeatBalancer {
  readonly survey: LoadSurvey;
  readonly #deps: HeatBalancerDeps;
  #steering: LeaderOverrides = NO_LEADER_OVERRIDES;
  #roundsLeft = 0;
  #unevenRounds = 0;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(deps: HeatBalancerDeps) {
    this.#deps = deps;
    this.survey = new LoadSurvey(deps);
    deps.peers.handlers.onMessage('steer', (_from, message) => this.#onSteer(message));
    let bits = deps.ring.topology.partitionBits;
    // When partitions split, discard the leader assignments made by load balancing. They refer to the old partition
    // numbers.
    deps.ring.onChange(() => {
      if (bits !== deps.ring.topology.partitionBits) this.#use(NO_LEADER_OVERRIDES);
      bits = deps.ring.topology.partitionBits;
    });
  }

  /** The partitions that should be led by a replica other than their preferred leader. */
  get steering(): LeaderOverrides {
    return this.#steering;
  }

  /**
   * Starts balancing leadership by load. Until a server calls this, the member reports no load, and ignores the leader
   * assignments that other members announce.
   */
  begin(source: LocalLoadMetricsSource): void {
    this.survey.source = source;
    this.#scheduleRound();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.survey.source?.loop.close();
  }

  #scheduleRound(): void {
    const { changes, clock } = this.#deps;
    this.#timer = clock.setTimer(ROUND_MS, () => {
      this.#scheduleRound();
      this.#roundsLeft -= 1;
      if (this.#roundsLeft < 0) this.#use(NO_LEADER_OVERRIDES);
      if (changes.isLeading && this.#hasLoad()) void runInBackground(clock, this.#round());
      else this.#unevenRounds = 0;
    });
  }

  #onSteer({ leaders }: Pick<AssignLeadersMessage, 'leaders'>): void {
    if (this.#timer === undefined || this.#deps.leaderPlacement === 'spread') return;
    this.#roundsLeft = HOLDS_ROUNDS;
    this.#use(new Map(leaders.map(({ partition, node }) => [partition, node])));
  }

  #use(steering: LeaderOverrides): void {
    const { affinity, clock, leaders } = this.#deps;
    if (this.#movesAny(steering)) affinity.pause(clock.monotonicMs() + CLIENTS_LEARN_MS);
    this.#steering = steering;
    if (leaders.trusted !== undefined) leaders.trusted.handOvers.leaderOverrides = steering;
  }

  #movesAny(steering: LeaderOverrides): boolean {
    return [...steering].some(([partition, node]) => this.#steering.get(partition) !== node);
  }

  #hasLoad(): boolean {
    const { clock, gossip, ring } = this.#deps;
    const { others } = ring;
    const own = this.survey.source?.meter.commandsPerSecond(clock.monotonicMs()) ?? 0;
    const all = others.reduce((sum, actor) => sum + (gossip.statusOf(actor).facts?.commandsPerSecond ?? 0), own);
    return others.length > 0 && all >= BALANCING_THRESHOLDS.minHeat / 2;
  }

  async #round(): Promise<void> {
    const { peers, ring, stamps } = this.#deps;
    const loads = await this.survey.all();
    if (this.#isClosed) return;
    const steering = this.#plan(loads);
    this.#unevenRounds = this.#movesAny(steering) ? this.#unevenRounds + 1 : 0;
    const announced = this.#unevenRounds > 0 && this.#unevenRounds < UNEVEN_ROUNDS ? this.#steering : steering;
    if (announced.size === 0 && this.#steering.size === 0) return;
    const leaders = Array.from(announced, ([partition, node]) => ({ partition, node }));
    this.#onSteer({ leaders });
    for (const { actor } of ring.topology.members) peers.send(actor, { kind: 'steer', stamp: stamps.last, leaders });
  }

  #plan(loads: ReadonlyMap<number, MemberLoad>): LeaderOverrides {
    const { ring } = this.#deps;
    const { members } = ring.topology;
    if ([...loads.values()].some(({ refusesSteering }) => refusesSteering)) return NO_LEADER_OVERRIDES;
    // Give no partitions to a member that currently leads none. Such a member has just started, is about to stop, or
    // has a full disk.
    const nodes = members.map(({ actor }) => actor).filter((actor) => (loads.get(actor)?.leads ?? 0) > 0);
    const partitions = new Partitions(ring.topology);
    const heated = Array.from(ringHeat(loads.values()), ([partition, heat]) => {
      const replicas = partitions.countedOf(partition).filter((actor) => nodes.includes(actor));
      const candidates = replicas.filter((actor) => ring.dcOf(actor) === ring.dcOf(replicas[0] ?? actor));
      return { partition, heat, candidates };
    });
    const steering = spreadLeaders(nodes, heated, this.#steering);
    for (const [partition, node] of steering) {
      assert(partitions.countedOf(partition).includes(node), 'a partition is steered only to a counted replica');
      assert(nodes.includes(node), 'no partition is steered to a member that leads none');
    }
    return steering;
  }
}
