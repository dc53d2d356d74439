/**
 * Shards a database whose lists were renamed across slots, while a client keeps renaming them. Afterwards
 * every list must have all its elements, and no member may have a broken tree or an unreachable page.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { type ShardingLayout, shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { checkCollections } from '@torc/node/collector/check-collections';
import { convergenceProblems } from '../cluster/convergence.ts';
import { callMembershipApi } from '../cluster/operator.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import { sendPipeline, generateListElements } from './list-client.ts';
import { type SmallRingFixture, createSmallRingFixture } from './small-ring.ts';

const DB = 0;
const LISTS = 12;
const TIMEOUT_MS = 90_000;

export interface RenameWhileShardingOptions {
  readonly seed: number;
  readonly planted?: readonly PlantedBug[];
  readonly members: number;
  /** Whether the database's leader crashes while it relocates pages. */
  readonly hasCrashes: boolean;
}

export interface RenameWhileShardingResult {
  readonly violations: readonly string[];
  readonly relocated: number;
}

interface List {
  /** The keys that the list may have. A rename whose outcome is unknown leaves two. */
  keys: readonly string[];
  readonly elements: string;
}

export function runRenameWhileSharding(options: RenameWhileShardingOptions): Promise<RenameWhileShardingResult> {
  return new RenameWhileSharding(options).run();
}

class RenameWhileSharding {
  readonly #options: RenameWhileShardingOptions;
  readonly #ring: SmallRingFixture;
  readonly #lists: List[] = [];
  #renames = 0;

  constructor(options: RenameWhileShardingOptions) {
    const { members, planted = [], seed } = options;
    const racks = Array.from({ length: members }, (_, n) => `r${n}`);
    this.#options = options;
    this.#ring = createSmallRingFixture(seed, 'renaming ring', { racks, partitionBits: 2, planted });
  }

  async run(): Promise<RenameWhileShardingResult> {
    const { violations, world } = this.#ring;
    await world.start();
    await world.pass(2500);
    await this.#change('unsharded', () => world.pass(100));
    for (let n = 0; n < LISTS; n += 1) await this.#create(`list${n}`);
    let crashesLeft = this.#options.hasCrashes ? 2 : 0;
    await this.#change('sharded', async () => {
      await this.#rename(this.#ring.random.pick(this.#lists));
      if (this.#relocated > 0 && this.#ring.random.chance(0.3) && crashesLeft-- > 0) await this.#crashLeader();
    });
    await this.#check();
    return { violations, relocated: this.#relocated };
  }

  get #relocated(): number {
    return this.#ring.probe.counts.get('layout: a renamed collection was relocated') ?? 0;
  }

  async #ask(line: string): Promise<string | undefined> {
    const { random, world } = this.#ring;
    return (await sendPipeline(world, random.pick(world.members), line))[0];
  }

  async #create(key: string): Promise<void> {
    const list = { keys: [key], elements: generateListElements(key, this.#ring.random.pick([5, 80, 200])) };
    await this.#ask(`RPUSH ${key} ${list.elements}`);
    this.#lists.push(list);
    await this.#rename(list);
  }

  async #rename(list: List): Promise<void> {
    const to = `renamed${(this.#renames += 1)}`;
    const reply = await this.#ask(`RENAME ${list.keys.at(-1)} ${to}`);
    if (reply === 'OK') list.keys = [to];
    else if (reply === undefined || reply.startsWith('UNKNOWN')) list.keys = [...list.keys, to];
  }

  /** Requests a layout, and repeats `meanwhile` until the database has it. */
  async #change(layout: ShardingLayout, meanwhile: () => Promise<void>): Promise<void> {
    const { violations, world } = this.#ring;
    const [at] = world.members as [SimMember];
    await world.settle(
      callMembershipApi(at, (growth) => new DatabaseApi(at.running, growth, at.clock).changeLayout([DB], layout, 0)),
    );
    const deadlineMs = world.scheduler.nowMs() + TIMEOUT_MS;
    while (
      shardingLayoutOf(world.topology, DB) !== layout ||
      shardingLayoutChangeRequestsOf(world.topology).length > 0
    ) {
      if (world.scheduler.nowMs() > deadlineMs) return void violations.push(`the database does not become ${layout}`);
      await meanwhile();
    }
  }

  async #crashLeader(): Promise<void> {
    const { random, world } = this.#ring;
    const leader = world.members.find(
      ({ actor, running }) => running.router.leaderOf(running.leaders.partitions.at(DB, 0) ?? 0) === actor,
    );
    if (leader === undefined) return;
    leader.crash(random.pick(['process', ...UNSYNCED_DATA_LOSS_MODES] as const));
    await world.pass(random.below(1500));
    await world.settle(leader.start());
  }

  async #check(): Promise<void> {
    const { violations, world } = this.#ring;
    const isSettled = (): boolean =>
      convergenceProblems(world, []).length === 0 &&
      world.members.every(({ running }) => running.node.collector.isIdle);
    for (let ms = 0; ms < 3000 || (ms < TIMEOUT_MS && !isSettled()); ms += 500) await world.pass(500);
    for (const list of this.#lists) {
      const replies: (string | undefined)[] = [];
      for (const key of list.keys) replies.push(await this.#ask(`LRANGE ${key} 0 -1`));
      const found = replies.join('');
      if (found !== list.elements) violations.push(`the list at ${list.keys.join(' or ')} reads ${found.slice(0, 80)}`);
    }
    for (const { id, running } of world.members) {
      const { broken, unreachable } = checkCollections(running.node.engine);
      violations.push(...[...broken, ...unreachable].map((fault) => `${id}: ${fault}`));
    }
  }
}
