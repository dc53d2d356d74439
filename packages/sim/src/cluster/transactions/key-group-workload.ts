/**
 * Clients that write and delete groups of keys only as a whole, with the commands that a ring could split: MSET, MGET,
 * DEL, UNLINK, EXISTS, TOUCH, LCS, and a simple MULTI. They use `quorum`, the default level.
 *
 * If these commands are atomic, a group behaves like one register. Every reply must therefore show the same state for
 * all its keys, and the group's history must be linearizable, including the reads of single keys.
 */
import { History, type Request } from '../../checkers/history.ts';
import { checkRegister } from '../../checkers/linearizability.ts';
import type { SimRandom } from '../../random.ts';
import { KEY_GROUP_DB, LWW_DB } from '../buckets.ts';
import { createBurstPacer } from '../bursts.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { ModelReply } from '../collections/model/keyspace.ts';
import type { WorkloadPlan } from '../plan.ts';
import type { SimMember } from '../sim-member.ts';
import { databaseOfKey, type KeyCommand, keyInDatabase, sendKeyCommands } from './key-commands.ts';

const CLIENTS = 4;
/** In a round, all clients use one group in quick succession, so that their calls collide. */
const CALLS_PER_ROUND = 4;
const MAX_PAUSE_MS = 2;
const LAST_READ_MS = 10_000;

/** The database of each key of each group. The keys of a group are in different slots. */
const GROUP_DATABASES = [
  [LWW_DB, LWW_DB, LWW_DB, LWW_DB],
  [KEY_GROUP_DB, KEY_GROUP_DB, KEY_GROUP_DB],
  [LWW_DB, LWW_DB, KEY_GROUP_DB, KEY_GROUP_DB],
];

const COMMANDS = [
  'MSET',
  'MSET',
  'SET',
  'SET',
  'DEL',
  'UNLINK',
  'MGET',
  'MGET',
  'GET',
  'GET',
  'EXISTS',
  'TOUCH',
  'LCS',
] as const;
type CommandName = (typeof COMMANDS)[number];

/** The state of a key in a reply: its value, `true` for a value that the reply does not show, or `undefined`. */
type State = string | true | undefined;

interface Group {
  readonly keys: readonly string[];
  readonly history: History;
}

interface GroupCall {
  readonly client: string;
  readonly name: CommandName;
  readonly keys: readonly string[];
  /** The value that MSET or SET writes. */
  readonly value?: string;
  readonly timeoutMs?: number;
}

export class KeyGroupWorkload {
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #groups: readonly Group[] = GROUP_DATABASES.map((databases, group) => ({
    keys: databases.map((db, at) => keyInDatabase(db, `group${group}.${at}`)),
    history: new History(),
  }));
  readonly #violations: string[] = [];

  constructor(world: ClusterWorld, random: SimRandom) {
    this.#world = world;
    this.#random = random;
  }

  async run(plan: WorkloadPlan): Promise<void> {
    const rounds = Math.ceil((plan.keyGroups?.operations ?? 0) / CALLS_PER_ROUND);
    const untilDue = createBurstPacer(this.#world, plan, this.#random, rounds, CALLS_PER_ROUND * plan.pace.pauseMs);
    for (let round = 0; round < rounds; round += 1) {
      await untilDue(round);
      const group = this.#groups[round % this.#groups.length] as Group;
      await Promise.all(Array.from({ length: CLIENTS }, (_, n) => this.#runClient(`g${n}`, group, round)));
    }
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const world = this.#world;
    for (const group of this.#groups) {
      for (const key of group.keys) {
        const call: GroupCall = { client: 'last', name: 'GET', keys: [key], timeoutMs: LAST_READ_MS };
        const failure = await world.settle(this.#call(this.#random.pick(world.members), group, call));
        if (failure !== undefined) return [`after healing: ${key} cannot be read: ${failure}`];
      }
      const judged = checkRegister(group.history.operations());
      if (judged.verdict === 'undecided') this.#violations.push('the search for a linearization is undecided');
      if (judged.verdict === 'illegal') this.#violations.push(`not linearizable\n${judged.explanation.text}`);
    }
    return this.#violations.map((what) => `commands on several keys: ${what}`);
  }

  async #runClient(client: string, group: Group, round: number): Promise<void> {
    const [world, random] = [this.#world, this.#random.fork(`${client} ${round}`)];
    for (let step = 0; step < CALLS_PER_ROUND; step += 1) {
      await world.sleep(random.fraction() * MAX_PAUSE_MS);
      const running = world.members.filter(({ server }) => server !== undefined);
      if (running.length === 0) return world.sleep(100);
      const name = random.pick(COMMANDS);
      const keys = name === 'GET' && random.chance(0.5) ? [random.pick(group.keys)] : rotated(group.keys, random);
      await this.#call(random.pick(running), group, { client, name, keys, value: `${client}.${round}.${step}` });
    }
  }

  /** Returns the reason if the call has not succeeded. */
  async #call(member: SimMember, { history, keys: all }: Group, call: GroupCall): Promise<string | undefined> {
    const { scheduler, trace } = this.#world;
    const { client, name, timeoutMs } = call;
    const [request, commands, connection] = [requestOf(call), commandsOf(call), member.connect()];
    const id = history.invoke(client, all.join(), request, scheduler.nowMs());
    const sent = await sendKeyCommands(connection, commands, { level: 'quorum', timeoutMs });
    connection.close();
    // If only some commands of a transaction have failed, later reads show whether it has left a part of its writes.
    const outcome = sent.outcome === 'applied' && sent.results.length < commands.length ? 'unknown' : sent.outcome;
    trace.note(() => `${client} ${name} ${call.keys.join(' ')}: ${outcome}`);
    if (outcome !== 'applied') {
      history.reply(id, { outcome }, scheduler.nowMs());
      return sent.code ?? outcome;
    }
    const states = new Set(commands.flatMap(({ args }, at) => statesIn(args, sent.results[at] as ModelReply)));
    if (states.size > 1)
      this.#violations.push(`${name} of ${call.keys.join(' ')} saw a part of a write: ${JSON.stringify(sent.results)}`);
    const [state] = states;
    if (request.kind !== 'read') history.reply(id, { outcome }, scheduler.nowMs());
    // A register's history has no place for a read that shows only that there is a value.
    else history.reply(id, state === true ? { outcome: 'rejected' } : { outcome, returned: state }, scheduler.nowMs());
    return undefined;
  }
}

/** The first key decides which leader runs the command. */
function rotated(keys: readonly string[], random: SimRandom): string[] {
  const first = random.below(keys.length);
  return [...keys.slice(first), ...keys.slice(0, first)];
}

function requestOf({ name, value = '' }: GroupCall): Request {
  if (name === 'MSET' || name === 'SET') return { kind: 'write', value };
  return { kind: name === 'DEL' || name === 'UNLINK' ? 'delete' : 'read' };
}

/** Returns one command for each key or for each database. Several commands are sent in MULTI. */
function commandsOf({ name, keys, value = '' }: GroupCall): KeyCommand[] {
  if (name === 'GET') return keys.map((key) => ({ key, args: [name, key] }));
  if (name === 'SET') return keys.map((key) => ({ key, args: [name, key, value] }));
  return [...Map.groupBy(keys, databaseOfKey).values()].map((own) => {
    const words = name === 'MSET' ? own.flatMap((key) => [key, value]) : name === 'LCS' ? own.slice(0, 2) : own;
    return { key: own[0] as string, args: [name, ...words] };
  });
}

/** The states that a command has seen. LCS of two equal values is that value. */
function statesIn([name, ...keys]: readonly string[], result: ModelReply): State[] {
  if (name === 'MSET' || name === 'SET') return [];
  if (typeof result === 'number') return keys.map((_, at) => (at < result ? true : undefined));
  return [result].flat().map((value) => (value === null || value === '' ? undefined : (value as string)));
}
