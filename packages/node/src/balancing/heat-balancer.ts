/**
 * Spreads leaders by heat: the clock and the messages around `@torc/cluster/heat/spread-leaders`.
 *
 * The node that leads the topology asks the members for their heat while gossip shows load, and tells all of them which
 * partitions are to be led elsewhere. That holds for three rounds and is kept nowhere, so leaders return by themselves
 * when the load or that node is gone.
 */
import type { Timer } from '@torc/base/ports/clock';
import { NO_STEERING, SPREAD, spreadLeaders, type Steering } from '@torc/cluster/balancing/spread-leaders';
import { runAside } from '@torc/storage/run-aside';
import type { Steer } from '@torc/wire/peer/load-messages';
import { Partitions } from '../replication/partitions.ts';
import type { GossipHost } from '../membership/gossip-host.ts';
import type { TopologyChanges } from '../membership/topology-changes.ts';
import type { StampSource } from '../time/stamp-source.ts';
import { type LoadParts, type LoadSurvey, type MemberLoad, ringHeat } from './load-survey.ts';

/** Published in `docs/operating/limits.md`. */
const ROUND_MS = 5000;
const HOLDS_ROUNDS = 3;

/** Clients learn of new leaders within so long. Until then their commands are forwarded, and must not draw the leaders back. */
const CLIENTS_LEARN_MS = 8000;

export interface HeatBalancerParts extends LoadParts {
  readonly stamps: StampSource;
  readonly gossip: Pick<GossipHost, 'statusOf'>;
  readonly changes: TopologyChanges;
  readonly survey: LoadSurvey;
}

export class HeatBalancer {
  readonly #parts: HeatBalancerParts;
  #steering: Steering = NO_STEERING;
  #roundsLeft = 0;
  /** The last round wanted to move leaders, too: a burst moves none. */
  #wasUneven = false;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(parts: HeatBalancerParts) {
    this.#parts = parts;
    let bits = parts.ring.topology.partitionBits;
    // Partitions that have doubled are numbered anew.
    parts.ring.onChange(() => {
      if (bits !== parts.ring.topology.partitionBits) this.#use(NO_STEERING);
      bits = parts.ring.topology.partitionBits;
    });
  }

  /** The partitions that are to be led by another replica than their preferred one. */
  get steering(): Steering {
    return this.#steering;
  }

  begin(): void {
    const { changes, clock } = this.#parts;
    this.#timer = clock.setTimer(ROUND_MS, () => {
      this.begin();
      this.#roundsLeft -= 1;
      if (this.#roundsLeft < 0) this.#use(NO_STEERING);
      if (changes.isLeading && this.#hasLoad()) void runAside(clock, this.#round());
      else this.#wasUneven = false;
    });
  }

  received({ leaders }: Pick<Steer, 'leaders'>): void {
    if (this.#timer === undefined || this.#parts.leaderPlacement === 'spread') return;
    this.#roundsLeft = HOLDS_ROUNDS;
    this.#use(new Map(leaders.map(({ partition, node }) => [partition, node])));
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #use(steering: Steering): void {
    const { clock, leaders } = this.#parts;
    if (this.#movesAny(steering)) leaders.router.gathering.pause(clock.monotonicMs() + CLIENTS_LEARN_MS);
    this.#steering = steering;
    if (leaders.trusted !== undefined) leaders.trusted.handOvers.steering = steering;
  }

  #movesAny(steering: Steering): boolean {
    return [...steering].some(([partition, node]) => this.#steering.get(partition) !== node);
  }

  #hasLoad(): boolean {
    const { clock, gossip, ring, survey } = this.#parts;
    const others = ring.topology.members.filter(({ actor }) => actor !== ring.actor);
    const own = survey.source?.meter.commandsPerSecond(clock.monotonicMs()) ?? 0;
    const all = others.reduce((sum, { actor }) => sum + (gossip.statusOf(actor).facts?.commandsPerSecond ?? 0), own);
    return others.length > 0 && all >= SPREAD.leastHeat / 2;
  }

  async #round(): Promise<void> {
    const { peers, ring, stamps, survey } = this.#parts;
    const loads = await survey.all();
    if (this.#isClosed) return;
    const steering = this.#plan(loads);
    const wasUneven = this.#wasUneven;
    this.#wasUneven = this.#movesAny(steering);
    const told = this.#wasUneven && !wasUneven ? this.#steering : steering;
    if (told.size === 0 && this.#steering.size === 0) return;
    const leaders = Array.from(told, ([partition, node]) => ({ partition, node }));
    this.received({ leaders });
    for (const { actor } of ring.topology.members) peers.send(actor, { kind: 'steer', stamp: stamps.last, leaders });
  }

  #plan(loads: ReadonlyMap<number, MemberLoad>): Steering {
    const { ring } = this.#parts;
    const { members } = ring.topology;
    if ([...loads.values()].some(({ refusesSteering }) => refusesSteering)) return NO_STEERING;
    // A member that leads nothing has a reason: it has just started, is about to stop, or its disk is full.
    const nodes = members.map(({ actor }) => actor).filter((actor) => (loads.get(actor)?.leads ?? 0) > 0);
    const partitions = new Partitions(ring.topology);
    const heated = Array.from(ringHeat(loads.values()), ([partition, heat]) => {
      const replicas = partitions.countedOf(partition).filter((actor) => nodes.includes(actor));
      const candidates = replicas.filter((actor) => ring.dcOf(actor) === ring.dcOf(replicas[0] ?? actor));
      return { partition, heat, candidates };
    });
    return spreadLeaders(nodes, heated, this.#steering);
  }
}
