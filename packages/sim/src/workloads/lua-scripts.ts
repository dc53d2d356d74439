/**
 * Checks Lua scripts on a ring whose nodes crash and are cut off. Clients on every node run a script that increments a
 * new key and has a long reply. The run reports a violation if:
 *
 * 1. a script runs twice, or its reply and its key disagree;
 * 2. the reply of a script that ran is lost in a failover;
 * 3. an endless script cannot be killed from another node, or leaves a write;
 * 4. while that script runs, its slot does not answer BUSY, or another slot does not answer.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { sha1Hex } from '@torc/base/sha1';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { bytesToText } from '../cluster/buckets.ts';
import type { ReplyRecordingConnection } from '../cluster/reply-recording-connection.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import { type SmallRingFixture, createSmallRingFixture } from './small-ring.ts';

const ROUNDS = 3;
const HEAL_MS = 4000;

const COUNT = "return {redis.call('INCR', KEYS[1]), string.rep('x', 2000)}";
const ENDLESS = "redis.call('SET', KEYS[1], 'left') while true do end";

export interface LuaScriptResult {
  readonly violations: readonly string[];
  /** The number of scripts that were acknowledged. */
  readonly ran: number;
}

export function runLuaScriptWorkload(seed: number, planted: readonly PlantedBug[]): Promise<LuaScriptResult> {
  return new LuaScriptWorkload(
    createSmallRingFixture(seed, 'scripts', { planted, racks: ['a1', 'a2', 'a3'], partitionBits: 2 }),
  ).run();
}

class LuaScriptWorkload {
  readonly #ring: SmallRingFixture;
  readonly #clients: { readonly connection: ReplyRecordingConnection; readonly keys: string[] }[] = [];

  constructor(ring: SmallRingFixture) {
    this.#ring = ring;
  }

  async run(): Promise<LuaScriptResult> {
    const { violations, world } = this.#ring;
    await world.start();
    await world.pass(HEAL_MS);
    await this.#killEndless();
    for (let round = 0; round < ROUNDS; round += 1) await this.#round();
    return { violations, ran: await this.#checkCounts() };
  }

  async #killEndless(): Promise<void> {
    const { random, violations, world } = this.#ring;
    const caller = this.#send([['EVAL', ENDLESS, '1', '{held}key']]);
    await world.pass(500);
    const waiters = [this.#send([['GET', '{held}other']]), this.#send([['SET', '{held}other', 'value']])];
    const [free] = await this.#ask([['INCR', '{free}key']]);
    if (free !== 1 || caller.received.length > 0) violations.push(`another slot answered ${describe(free)}`);
    await world.pass(6000);
    for (const { received } of waiters) {
      if (!describe(received[0]).startsWith('BUSY')) violations.push(`the held slot answered ${describe(received[0])}`);
    }
    const [killed] = await this.#ask([['SCRIPT', 'KILL']], random.pick(world.members));
    const [left] = await this.#ask([['EXISTS', '{held}key']]);
    if (killed !== 'OK' || !describe(caller.received[0]).includes('killed')) {
      violations.push(`SCRIPT KILL answered ${describe(killed)}, and the script ${describe(caller.received[0])}`);
    }
    if (left !== 0) violations.push('a killed script left a write');
  }

  async #round(): Promise<void> {
    const { random, world } = this.#ring;
    const load = { isOver: false };
    const clients = world.members.map((member) => this.#count(member, load));
    await world.pass(50 + random.below(100));
    const victim = random.pick(world.members);
    if (random.chance(0.3)) {
      world.network.isolate([victim.host]);
      await world.pass(random.pick([20, 100, 1000]));
    }
    victim.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
    await world.pass(500 + random.below(500));
    load.isOver = true;
    world.network.heal();
    await world.settle(Promise.all([...clients, victim.start()]));
    await world.pass(HEAL_MS);
  }

  /** Only the first call sends the source, so most leaders must ask for it. */
  async #count(member: SimMember, load: { readonly isOver: boolean }): Promise<void> {
    const { random, world } = this.#ring;
    const client = { connection: member.connectRaw(), keys: [] as string[] };
    const number = this.#clients.push(client);
    while (!load.isOver) {
      const key = `${number}:${client.keys.length}`;
      const script = client.keys.push(key) === 1 ? ['EVAL', COUNT] : ['EVALSHA', sha1Hex(COUNT)];
      client.connection.send(encodeRespCommand([...script, '1', key]));
      if (random.chance(0.5)) await world.sleep(1 + random.below(client.keys.length < 60 ? 8 : 100));
    }
  }

  async #checkCounts(): Promise<number> {
    const { violations } = this.#ring;
    const calls = this.#clients.flatMap(({ connection, keys }) =>
      keys.map((key, at) => ({ key, reply: connection.received[at] })),
    );
    const [, ...values] = await this.#ask([['TORC.LEVEL', 'READ', 'strict'], ...calls.map(({ key }) => ['GET', key])]);
    for (const [at, { key, reply }] of calls.entries()) {
      const [said, value] = [describe(reply), describe(values[at])];
      if (value === '2') violations.push(`the script for ${key} ran twice`);
      else if (said.includes('reply was lost')) violations.push(`the reply for ${key} was lost`);
      else if (!allowedValues(reply).includes(value)) violations.push(`${key} is ${value} after the reply ${said}`);
    }
    return calls.filter(({ reply }) => Array.isArray(reply)).length;
  }

  #send(commands: readonly string[][], member?: SimMember): ReplyRecordingConnection {
    const connection = (member ?? this.#ring.random.pick(this.#ring.world.members)).connectRaw();
    for (const command of commands) connection.send(encodeRespCommand(command));
    return connection;
  }

  async #ask(commands: readonly string[][], member?: SimMember): Promise<readonly Reply[]> {
    const connection = this.#send(commands, member);
    for (let waits = 0; waits < 100 && connection.received.length < commands.length; waits += 1) {
      await this.#ring.world.pass(100);
    }
    connection.close();
    return connection.received;
  }
}

/** The values that a script's key may have after this reply, or after none. */
function allowedValues(reply: Reply | undefined): readonly string[] {
  if (Array.isArray(reply)) return reply[0] === 1 ? ['1'] : [];
  if (reply === undefined || describe(reply).startsWith('UNKNOWN')) return ['1', 'null'];
  return describe(reply).startsWith('UNAVAILABLE') ? ['null'] : [];
}

function describe(reply: Reply | undefined): string {
  if (reply instanceof ErrorReply) return reply.text;
  if (reply instanceof Uint8Array) return bytesToText(reply);
  return Array.isArray(reply) ? `[${describe(reply[0] as Reply)}, …]` : JSON.stringify(reply ?? null);
}
