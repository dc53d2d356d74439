/**
 * Tests changes of a database's layout. An operator keeps switching database 1 between sharded and unsharded, while a
 * client writes a key, reads it back and deletes it, so that the database is often empty. With faults, members crash,
 * are isolated, or lose their disk and restart with the first topology.
 *
 * An acknowledged write must be readable until it is deleted, and no member may keep a key after its deletion.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { type ShardingLayout, shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import { isMemberFullyRecovered } from '../cluster/convergence.ts';
import type { RequestResult, SimRequest } from '../cluster/requests.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import type { SimRandom } from '../random.ts';
import { createSmallRingFixture } from './small-ring.ts';

const DB = 1;
const ROUNDS = 6;
const ROUND_MS = 1500;
const WITHIN_MS = 60_000;

export interface EmptyDbShardingOptions {
  readonly seed: number;
  readonly planted?: readonly PlantedBug[];
  readonly hasFaults: boolean;
}

export interface EmptyDbShardingResult {
  readonly violations: readonly string[];
  /** The number of layout changes that succeeded. */
  readonly changes: number;
  /** The number of writes that were acknowledged and read back. */
  readonly writes: number;
}

export function runEmptyDbShardingWorkload(options: EmptyDbShardingOptions): Promise<EmptyDbShardingResult> {
  return new EmptyShardingWorkload(options).run(options.hasFaults);
}

class EmptyShardingWorkload {
  readonly #random: SimRandom;
  readonly #world: ClusterWorld;
  readonly #violations: string[];
  readonly #counts = { changes: 0, writes: 0 };
  /** The keys whose write has an unknown outcome, and so may appear after their deletion. */
  readonly #unknownOutcomeKeys: string[] = [];
  #keys = 0;
  #isOver = false;

  constructor({ planted = [], seed }: EmptyDbShardingOptions) {
    const shape = { racks: ['r', 'r', 'r', 'r', 'r'], partitionBits: 2, buckets: ['default', 'changing'] };
    const { random, world, violations } = createSmallRingFixture(seed, 'changing layout', { ...shape, planted });
    this.#random = random;
    this.#world = world;
    this.#violations = violations;
  }

  async run(hasFaults: boolean): Promise<EmptyDbShardingResult> {
    const world = this.#world;
    await world.start();
    await world.pass(2500);
    const actors = [this.#operate(), this.#operate(), this.#write()];
    for (let round = 0; round < ROUNDS; round += 1) {
      await world.pass(ROUND_MS);
      if (hasFaults) await this.#injectFault();
    }
    this.#isOver = true;
    await world.settle(Promise.all(actors));
    for (const key of this.#unknownOutcomeKeys.splice(0)) {
      await world.settle(this.#remove(key));
      if (this.#unknownOutcomeKeys.length > 0)
        return { violations: [...this.#violations, `${key} cannot be deleted`], ...this.#counts };
    }
    await world.pass(3000);
    const keeper = world.members.find(({ running }) => running.node.engine.valueCount(DB) > 0);
    if (keeper !== undefined) this.#violations.push(`${keeper.id} still has a key that was deleted`);
    return { violations: this.#violations, ...this.#counts };
  }

  async #injectFault(): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    const victim = random.pick(world.members);
    const fault = random.pick(['isolate', 'crash', 'lose-disk'] as const);
    if (fault === 'isolate') {
      const cut = world.network.isolate([victim.host]);
      await world.pass(random.below(1500));
      return cut.heal();
    }
    victim.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
    if (fault === 'lose-disk') victim.loseDisk();
    await world.pass(random.below(500));
    await world.settle(victim.start());
    // A member with a new disk routes its first commands by the layout of the first topology.
    await world.settle(this.#writeOnce(victim));
    for (let ms = 0; ms < WITHIN_MS && !world.members.every(({ member }) => isMemberFullyRecovered(member)); ms += 100)
      await world.pass(100);
  }

  async #operate(): Promise<void> {
    for (; !this.#isOver; await this.#world.sleep(this.#random.below(400))) {
      const wanted = shardingLayoutOf(this.#world.topology, DB) === 'sharded' ? 'unsharded' : 'sharded';
      if (await this.#setLayout(wanted)) this.#counts.changes += 1;
    }
  }

  async #setLayout(layout: ShardingLayout): Promise<boolean> {
    const at = this.#anyMember();
    const change = (): Promise<object> =>
      new DatabaseApi(at.running, new MembershipApi(at.running, at.clock), at.clock).setLayout([DB], layout);
    return at.member !== undefined && Array.isArray(await at.serve(change, 10_000));
  }

  async #write(): Promise<void> {
    for (; !this.#isOver; await this.#world.sleep(this.#random.below(150))) await this.#writeOnce(this.#anyMember());
  }

  async #writeOnce(at: SimMember): Promise<void> {
    if (at.member === undefined) return;
    this.#keys += 1;
    const key = `key-${this.#keys}`;
    const { outcome } = await at.ask({ kind: 'swap', db: DB, key, value: key, level: 'quorum', isPlain: false });
    if (outcome === 'unknown' || outcome === 'silent') this.#unknownOutcomeKeys.push(key);
    else if (outcome !== 'applied') return;
    await this.#world.sleep(this.#random.below(100));
    const read = await this.#retry({ kind: 'read', db: DB, key, level: 'strict', isPlain: false });
    if (outcome === 'applied' && read?.values[0] === key) this.#counts.writes += 1;
    else if (outcome === 'applied' && read !== undefined) this.#violations.push(`${key} is lost`);
    await this.#remove(key);
  }

  async #remove(key: string): Promise<void> {
    await this.#retry({ kind: 'write', db: DB, key, level: 'strict', isPlain: false });
  }

  /** Repeats a request until it succeeds. Returns `undefined` if it has not after a few seconds. */
  async #retry(request: SimRequest): Promise<RequestResult | undefined> {
    const world = this.#world;
    for (const deadlineMs = world.scheduler.nowMs() + 15_000; world.scheduler.nowMs() < deadlineMs;) {
      const at = this.#anyMember();
      const answer = at.member === undefined ? undefined : await at.ask(request);
      if (answer?.outcome === 'applied') return answer;
      await world.sleep(20);
    }
    this.#unknownOutcomeKeys.push(request.key);
    return undefined;
  }

  #anyMember(): SimMember {
    return this.#random.pick(this.#world.members);
  }
}
