/**
 * Tests partition splits. The number of partitions doubles three times while clients increment counters and make writes
 * that go through hinted handoff. If faults are enabled, members crash or are isolated at about the time of each split.
 * No acknowledged write may be lost or applied twice, and all replicas must end up equal.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import { convergenceProblems } from '../cluster/convergence.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import type { SimRandom } from '../random.ts';
import { createSmallRingFixture } from './small-ring.ts';

/**
 * The base-2 logarithm of the number of partitions, at the start and at the end of the test. With four members, the
 * cluster grows from 2 to 16 partitions.
 */
const BITS = { first: 1, last: 4 };
const PARTITIONS_PER_MEMBER = 4;
const WITHIN_MS = 60_000;

export interface PartitionSplitOptions {
  readonly seed: number;
  readonly planted?: readonly PlantedBug[];
  readonly hasFaults: boolean;
}

export interface PartitionSplitResult {
  readonly violations: readonly string[];
  /** Number of requests that were not applied. */
  readonly failed: number;
  readonly longestMs: number;
}

export function runPartitionSplitWorkload(options: PartitionSplitOptions): Promise<PartitionSplitResult> {
  return new PartitionSplitWorkload(options).run(options.hasFaults);
}

class PartitionSplitWorkload {
  readonly #random: SimRandom;
  readonly #world: ClusterWorld;
  readonly #violations: string[];
  /** Per key: the number of acknowledged increments, and of increments with an unknown outcome. */
  readonly #counts = new Map<string, { sure: number; unsure: number }>();
  /**
   * The keys that the test has written, once each, at consistency level `one`. The value written to each key is the
   * key's name.
   */
  readonly #hinted: string[] = [];
  #failed = 0;
  #longestMs = 0;
  #isOver = false;

  constructor({ planted = [], seed }: PartitionSplitOptions) {
    const shape = {
      racks: ['r', 'r', 'r', 'r'],
      partitionBits: BITS.first,
      partitionsPerMember: PARTITIONS_PER_MEMBER,
    };
    const { random, world, violations } = createSmallRingFixture(seed, 'doubling ring', { ...shape, planted });
    this.#random = random;
    this.#world = world;
    this.#violations = violations;
  }

  async run(hasFaults: boolean): Promise<PartitionSplitResult> {
    const world = this.#world;
    await world.start();
    await world.pass(2500);
    const clients = world.members.flatMap((member) => [this.#count(member), this.#hint(member)]);
    for (let bits = BITS.first + 1; bits <= BITS.last; bits += 1) await this.#double(bits, hasFaults);
    await world.pass(200);
    this.#isOver = true;
    await world.settle(Promise.all(clients));
    await this.#until(() => convergenceProblems(world, []).length === 0, 100);
    await world.pass(500);
    const keys = [...this.#counts.keys(), ...this.#hinted].map((key) => ({ db: 0, key }));
    this.#violations.push(...convergenceProblems(world, keys));
    await this.#check();
    return { violations: this.#violations, failed: this.#failed, longestMs: this.#longestMs };
  }

  async #double(bits: number, hasFaults: boolean): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    const away = hasFaults ? random.pick(world.members) : undefined;
    const cut = away !== undefined && random.chance(0.5) ? world.network.isolate([away.host]) : undefined;
    await this.#until(() => world.topology.partitionBits >= bits, 2);
    if (world.topology.partitionBits < bits) this.#violations.push(`the ring did not reach ${2 ** bits} partitions`);
    if (away === undefined) return;
    await world.pass(random.below(cut === undefined ? 30 : 800));
    const victim = random.pick(world.members);
    victim.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
    cut?.heal();
    await world.pass(random.below(1000));
    await world.settle(victim.start());
  }

  async #count(member: SimMember): Promise<void> {
    const world = this.#world;
    for (; !this.#isOver; await world.sleep(this.#random.below(60))) {
      if (member.member === undefined) continue;
      const key = `counter-${this.#random.below(16)}`;
      const count = this.#counts.get(key) ?? { sure: 0, unsure: 0 };
      this.#counts.set(key, count);
      const beganMs = world.scheduler.nowMs();
      const { outcome } = await member.ask({ kind: 'increment', db: 0, key, level: 'quorum', isPlain: false });
      this.#longestMs = Math.max(this.#longestMs, world.scheduler.nowMs() - beganMs);
      if (outcome === 'applied') count.sure += 1;
      else this.#failed += 1;
      if (outcome === 'unknown' || outcome === 'silent') count.unsure += 1;
    }
  }

  async #hint(member: SimMember): Promise<void> {
    for (let n = 0; !this.#isOver; n += 1, await this.#world.sleep(this.#random.below(400))) {
      if (member.member === undefined) continue;
      const key = `${member.id}-${n}`;
      const { outcome } = await member.ask({ kind: 'write', db: 0, key, value: key, level: 'one', isPlain: true });
      if (outcome === 'applied') this.#hinted.push(key);
      else this.#failed += 1;
    }
  }

  async #check(): Promise<void> {
    for (const [key, { sure, unsure }] of this.#counts) {
      const count = Number((await this.#read(key)) ?? 0);
      if (count < sure || count > sure + unsure) this.#violations.push(`${key} is ${count} after ${sure} increments`);
    }
    for (const key of this.#hinted) if ((await this.#read(key)) !== key) this.#violations.push(`${key} is lost`);
  }

  async #read(key: string): Promise<string | undefined> {
    const read = { kind: 'read', db: 0, key, level: 'strict', isPlain: false } as const;
    return (await this.#world.settle(this.#random.pick(this.#world.members).ask(read))).values[0];
  }

  async #until(holds: () => boolean, everyMs: number): Promise<void> {
    for (let ms = 0; ms < WITHIN_MS && !holds(); ms += everyMs) await this.#world.pass(everyMs);
  }
}
