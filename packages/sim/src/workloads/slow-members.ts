/**
 * Rings with members that are alive but slow, under a steady load of increments. Each scenario checks who leads, and
 * that the counter has every acknowledged increment.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { DEFAULT_RING_API_OPTIONS } from '@torc/control/ring-api';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { LWW_DB } from '../cluster/buckets.ts';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { NO_FAULTS } from '../disk/faults.ts';
import { createSmallRingFixture } from './small-ring.ts';

/** A slow leader must have handed over after this long. */
const HAND_OVER_MS = 10_000;
const COUNTER = { db: LWW_DB, key: 'counter', level: 'quorum', isPlain: false } as const;

type Slowdown = (member: SimMember, world: ClusterWorld) => { heal(): void };

export function pauses(stoppedMs: number, runningMs: number): Slowdown {
  return (member) => member.starve(stoppedMs, runningMs);
}

export function slowDisk(leastMs: number, mostMs: number): Slowdown {
  return ({ disk }) => {
    disk.faults.set({ laterMs: [leastMs, mostMs], syncNowMs: leastMs });
    return { heal: () => disk.faults.set({ ...NO_FAULTS, syncNowMs: 0 }) };
  };
}

/** Multiplies the latency of all links of the member, which is about 0.1 ms. */
export function slowInterface(latencyFactor: number): Slowdown {
  return ({ host }, { members, network }) =>
    network.slow(
      [host],
      members.map((one) => one.host),
      { latencyFactor },
    );
}

/** Loses a share of the packets on all links of the member. */
export function lossyInterface(lossShare: number, direction: 'both' | 'in' | 'out' = 'both'): Slowdown {
  return ({ host }, { members, network }) => {
    const hosts = members.map((one) => one.host);
    const [from, to] = direction === 'in' ? [hosts, [host]] : [[host], hosts];
    return network.slow(from, to, { lossShare }, direction === 'both' ? '<>' : '>');
  };
}

/** Like `pauses`, but the member computes instead of being stopped. */
export function longTurns(busyMs: number, freeMs: number): Slowdown {
  return ({ clock }) => {
    const work = (): void => {
      clock.compute(busyMs);
      next = clock.setTimer(freeMs, work);
    };
    let next = clock.setTimer(0, work);
    return { heal: () => next.cancel() };
  };
}

interface RingOptions {
  readonly seed?: number;
  readonly planted?: readonly PlantedBug[];
  readonly nodes?: number;
  /** Shards the database into 2^n partitions. Default: unsharded. */
  readonly partitionBits?: number;
  /** The client's pause after each increment. */
  readonly pauseMs?: number;
}

export class SlowMemberRing {
  readonly world: ClusterWorld;
  readonly violations: string[];
  #latenciesMs: number[] = [];
  #counts = { applied: 0, unknown: 0 };
  #client: Promise<void> | undefined;
  #isStopping = false;

  private constructor({ seed = 1, planted = [], nodes = 3, partitionBits }: RingOptions) {
    const engine = { ...DEFAULT_NODE_OPTIONS.engine, segmentBytes: 256 * 1024, reserveBytes: 4096, aheadBytes: 0 };
    ({ world: this.world, violations: this.violations } = createSmallRingFixture(seed, 'slow members', {
      planted,
      cruelty: 0,
      racks: Array.from({ length: nodes }, () => 'r'),
      partitionBits: partitionBits ?? 0,
      unsharded: partitionBits === undefined ? [0] : [],
      overrides: { diskFaults: {}, node: { engine }, server: { timeoutMs: DEFAULT_RING_API_OPTIONS.deadlineMs } },
    }));
  }

  /** Starts the ring, and a client at the counter's last replica. */
  static async start(options: RingOptions = {}): Promise<SlowMemberRing> {
    const ring = new SlowMemberRing(options);
    await ring.world.start();
    await ring.world.pass(2500);
    ring.#client = ring.#increment(ring.replicas[2], options.pauseMs ?? 50);
    await ring.world.pass(2500);
    return ring;
  }

  /** The counter's replicas, the preferred leader first. */
  get replicas(): readonly [SimMember, SimMember, SimMember] {
    return this.world.replicasOf(COUNTER) as [SimMember, SimMember, SimMember];
  }

  /** Lets time pass, and returns the median latency of the increments that ended meanwhile. */
  async medianMsDuring(ms: number): Promise<number> {
    const latenciesMs: number[] = (this.#latenciesMs = []);
    await this.world.pass(ms);
    return latenciesMs.toSorted((a, b) => a - b)[latenciesMs.length >> 1] ?? Number.POSITIVE_INFINITY;
  }

  /** Slows the members, and checks that they lead nothing after `HAND_OVER_MS`, and for `forMs` after that. */
  async expectHandOver(slow: readonly SimMember[], slowdown: Slowdown, forMs: number): Promise<{ heal(): void }> {
    const faults = slow.map((member) => slowdown(member, this.world));
    await this.world.pass(HAND_OVER_MS);
    for (const { id, running } of slow) {
      const { leads } = running.leaders.overview;
      if (leads > 0) this.violations.push(`${id} still leads ${leads} partitions after ${HAND_OVER_MS} ms of slowness`);
    }
    await this.expectSameLeaders(forMs, slow);
    return { heal: () => faults.forEach((fault) => fault.heal()) };
  }

  /** Checks that none of the members becomes the leader of a partition in this time. */
  async expectSameLeaders(forMs: number, members: readonly SimMember[] = this.world.members): Promise<void> {
    const terms = (): number => members.reduce((sum, { running }) => sum + running.leaders.counts.terms, 0);
    const before = terms();
    await this.world.pass(forMs);
    if (terms() > before) this.violations.push(`leaders changed ${terms() - before} times without a reason`);
  }

  /** Stops the client, checks the counter, and returns all violations. */
  async finish(): Promise<readonly string[]> {
    this.#isStopping = true;
    await this.world.settle(this.#client ?? Promise.resolve());
    const { applied, unknown } = this.#counts;
    const { values } = await this.world.settle(this.replicas[2].ask({ ...COUNTER, kind: 'read' }));
    const value = Number(values[0]);
    if (!(value >= applied && value <= applied + unknown))
      this.violations.push(`the counter is ${value} after ${applied} increments and ${unknown} unknown outcomes`);
    return this.violations;
  }

  async #increment(member: SimMember, pauseMs: number): Promise<void> {
    const connection = member.connect();
    while (!this.#isStopping) {
      const beganMs = this.world.scheduler.nowMs();
      const { outcome } = await connection.ask({ ...COUNTER, kind: 'increment' }, DEFAULT_RING_API_OPTIONS.deadlineMs);
      this.#latenciesMs.push(this.world.scheduler.nowMs() - beganMs);
      if (outcome === 'applied') this.#counts.applied += 1;
      else if (outcome !== 'rejected') this.#counts.unknown += 1;
      await this.world.sleep(pauseMs);
    }
  }
}

export async function runStarvedLeaderScenario(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const ring = await SlowMemberRing.start({ seed, planted });
  await ring.expectHandOver([ring.replicas[0]], pauses(150, 30), 1000);
  return ring.finish();
}

export async function runBusyLeaderScenario(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]> {
  const ring = await SlowMemberRing.start({ seed, planted });
  longTurns(150, 30)(ring.replicas[0], ring.world);
  await ring.expectSameLeaders(HAND_OVER_MS);
  return ring.finish();
}
