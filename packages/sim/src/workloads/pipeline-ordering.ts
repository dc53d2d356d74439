/**
 * Checks the order of pipelines on a ring whose nodes lose connections, hand over, crash and are cut off. Clients on
 * every node send pipelines to a sharded and an unsharded database, while others read the same keys. At the end, the
 * sharded database changes its layout and back. The run reports a violation if:
 *
 * 1. a pipeline or its readers see anything but its commands, run one after another (`checkers/pipeline-order.ts`);
 * 2. an acknowledged SET is overwritten by an earlier one of its pipeline. Only this rule also applies to commands that
 *    were served without a leader.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import {
  checkPipelineOrder,
  type CommandsAndReplies,
  isUnknownOutcome,
  type ModelCommand,
} from '../checkers/pipeline-order.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import { replyText } from './list-client.ts';
import { PipelineGenerator } from './pipeline-generator.ts';
import { type SmallRingFixture, createSmallRingFixture } from './small-ring.ts';

export const UNSHARDED_DB = 1;
export const SHARDED_AND_UNSHARDED_DBS = { buckets: ['sharded', 'unsharded'], unsharded: [1] } as const;

const ROUNDS = 3;
const HICCUPS = 4;
const HEAL_MS = 4000;
const REPLY_WITHIN_MS = 60_000;

export interface PipelineOrderOptions {
  readonly seed: number;
  readonly planted?: readonly PlantedBug[];
}

export interface PipelineOrderResult {
  readonly violations: readonly string[];
  /** The number of pipelines that were checked to their end. */
  readonly checked: number;
}

interface ServedExchange extends CommandsAndReplies {
  /** Whether the node served no command without a leader meanwhile. */
  readonly hadLeader: boolean;
}

interface Trial {
  readonly db: number;
  readonly commands: PipelineGenerator;
  readonly writer: ServedExchange;
  readonly reader: ServedExchange;
}

export function runPipelineOrderWorkload(options: PipelineOrderOptions): Promise<PipelineOrderResult> {
  const { seed, planted = [] } = options;
  const racks = ['r', 'r', 'r', 'r'].slice(seed % 2);
  // A high `cruelty` ends turns early and so splits pipelines. Half of the seeds use a low one, to test long batches.
  const cruelty = seed % 4 < 2 ? 0.01 : 0.1;
  const ring = createSmallRingFixture(seed, 'pipelines', {
    planted,
    cruelty,
    racks,
    partitionBits: 1,
    // A pipeline can then lose its leader, and continue without it.
    levels: SLOPPY_LEVELS,
    ...SHARDED_AND_UNSHARDED_DBS,
  });
  return new PipelineOrderWorkload(ring).run();
}

class PipelineOrderWorkload {
  readonly #ring: SmallRingFixture;
  readonly #trials: Trial[] = [];
  #tags = 0;
  #checked = 0;

  constructor(ring: SmallRingFixture) {
    this.#ring = ring;
  }

  async run(): Promise<PipelineOrderResult> {
    const { violations, world } = this.#ring;
    await world.start();
    await world.pass(HEAL_MS);
    for (let round = 0; round < ROUNDS; round += 1) await this.#round();
    await this.#changeLayouts();
    for (const trial of this.#trials) await world.settle(this.#check(trial));
    return { violations, checked: this.#checked };
  }

  async #round(): Promise<void> {
    const { random, world } = this.#ring;
    const load = { isOver: false, pauseMs: 2 };
    const clients = [...world.members, ...world.members].map((member) => this.#sendPipelines(member, load));
    for (let hiccup = 0; hiccup < HICCUPS; hiccup += 1) {
      await world.pass(5 + random.below(10));
      await this.#interruptLeader();
    }
    await world.pass(5 + random.below(20));
    load.pauseMs = 600;
    const leader = world.members.find((member) => leadsUnsharded(member));
    const victim = (random.chance(0.7) ? leader : undefined) ?? random.pick(world.members);
    if (random.chance(0.4)) {
      world.network.isolate([(random.chance(0.5) ? victim : random.pick(world.members)).host]);
      await world.pass(random.pick([20, 100, 1500]));
    }
    victim.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
    await world.pass(300 + random.below(500));
    world.network.heal();
    await world.settle(victim.start());
    await world.pass(1000);
    load.isOver = true;
    await world.settle(Promise.all(clients));
    await world.pass(HEAL_MS);
  }

  /** Changes the layout of database 0 under load. Its pipelines are checked only for the order of each key. */
  async #changeLayouts(): Promise<void> {
    const { random, violations, world } = this.#ring;
    const load = { isOver: false, pauseMs: 100 };
    const clients = world.members.map((member) => this.#sendPipelines(member, load));
    for (const layout of ['unsharded', 'sharded'] as const) {
      const { running, clock } = random.pick(world.members);
      const databases = new DatabaseApi(running, new MembershipApi(running, clock), clock);
      await world.settle(databases.changeLayout([0], layout, REPLY_WITHIN_MS));
      if (shardingLayoutOf(world.topology, 0) !== layout) violations.push(`database 0 did not become ${layout}`);
    }
    load.isOver = true;
    await world.settle(Promise.all(clients));
  }

  /** Makes the leader of the unsharded database lose its replies to one node, or hand over to that node. */
  async #interruptLeader(): Promise<void> {
    const { random, world } = this.#ring;
    const leader = world.members.find((member) => leadsUnsharded(member));
    if (leader === undefined) return;
    const other = random.pick(world.members.filter((member) => member !== leader));
    const { leaders, router } = leader.running;
    const partition = router.partitionAt(UNSHARDED_DB, 0) as number;
    if (random.chance(0.3) && router.routes.replicasOf(partition).includes(other.actor)) {
      leaders.leadership?.handOver(partition, other.actor);
      return leaders.wake();
    }
    const cut = world.network.cutOneWay([leader.host], [other.host]);
    await world.pass(1 + random.below(5));
    world.network.reset([leader.host], [other.host]);
    cut.heal();
  }

  async #sendPipelines(member: SimMember, load: { readonly isOver: boolean; readonly pauseMs: number }): Promise<void> {
    const { random, world } = this.#ring;
    for (; !load.isOver; await world.sleep(1 + random.below(load.pauseMs))) {
      const db = random.chance(0.7) ? UNSHARDED_DB : 0;
      this.#tags += 1;
      const commands = new PipelineGenerator(random, `p${this.#tags}`, db === UNSHARDED_DB);
      const [writer, reader] = await Promise.all([
        this.#send(member, db, commands.pipeline(2 + random.below(30), random.chance(0.3)), commands.script),
        this.#send(random.pick(world.members), db, commands.reads(12)),
      ]);
      if (writer.replies.length > 0) this.#trials.push({ db, commands, writer, reader });
    }
  }

  /** Sends commands on a new connection, in one or several writes, and waits for their replies or the node's end. */
  async #send(member: SimMember, db: number, commands: readonly ModelCommand[], script = ''): Promise<ServedExchange> {
    const { random, violations, world } = this.#ring;
    const router = member.member?.router;
    const sloppyBefore = router?.sloppyCommands;
    const connection = member.connectRaw();
    const pauseChance = random.pick([0, 0.2]);
    // Only this node knows the script, so the first EVALSHA must be sent to its leader twice.
    member.server?.resp.info.scripts.add(script, 'eval');
    connection.send(encodeRespCommand(['SELECT', String(db)]));
    for (const { words } of commands) {
      connection.send(encodeRespCommand(words));
      if (random.chance(pauseChance)) await world.sleep(1);
    }
    const isPending = (): boolean =>
      router !== undefined && member.member?.router === router && connection.received.length < 1 + commands.length;
    for (let waitedMs = 0; isPending() && waitedMs < REPLY_WITHIN_MS; waitedMs += 1 + (waitedMs >> 2)) {
      await world.sleep(1 + (waitedMs >> 2));
    }
    if (isPending()) violations.push(`${member.id} did not answer a pipeline`);
    connection.close();
    const replies = connection.received.slice(1).map(replyText);
    return { commands, replies, hadLeader: router?.sloppyCommands === sloppyBefore };
  }

  async #check({ db, commands, writer, reader }: Trial): Promise<void> {
    const { random, violations, world } = this.#ring;
    const last = await this.#send(random.pick(world.members), db, commands.readAll());
    const { register } = commands;
    const [value = ''] = last.replies;
    if (!possibleValues(writer, register).includes(value)) violations.push(`${register} ends with the value ${value}`);
    if (!writer.hadLeader) return;
    const { violation, isComplete } = checkPipelineOrder(writer, reader.hadLeader ? [reader] : [], last);
    if (violation !== undefined) violations.push(`in database ${db}, ${violation}`);
    if (isComplete) this.#checked += 1;
  }
}

function leadsUnsharded({ actor, member }: SimMember): boolean {
  return member?.router.leaderOf(member.router.partitionAt(UNSHARDED_DB, 0) ?? 0) === actor;
}

/** The value of the key's last acknowledged SET, and those of all SETs with an unknown outcome. */
function possibleValues({ commands, replies }: CommandsAndReplies, key: string): string[] {
  const sets = commands.flatMap(({ words: [name, target, value = ''] }, at) =>
    name === 'SET' && target === key ? [{ value, reply: replies[at] }] : [],
  );
  const acknowledged = sets.findLast(({ reply }) => reply === 'OK')?.value ?? 'null';
  return [acknowledged, ...sets.filter(({ reply }) => isUnknownOutcome(reply)).map(({ value }) => value)];
}
