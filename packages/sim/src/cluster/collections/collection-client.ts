/** A client that sends one transaction on collections at a time, each to a node of its choice. */
import type { Level } from '@torc/base/consistency-level';
import { createBurstPacer } from '../bursts.ts';
import { LWW_DB } from '../buckets.ts';
import type { SimConnection } from '../sim-connection.ts';
import type { SimMember } from '../sim-member.ts';
import type { SimRandom } from '../../random.ts';
import type { CollectionWorkload, KeyPair } from './collection-workload.ts';
import { CommandGenerator, randomBlockingTimeout, commandsToReadWholeKey } from './command-generator.ts';
import type { CommandArgs } from './model/keyspace.ts';
import { BLMOVE_SOURCE_KEY, BLPOP_QUEUE_KEYS, BLMOVE_DESTINATION_KEY } from './key-names.ts';
import type { CommandBatch, CommandBatchResult } from './send.ts';

const HURRIED_MS = 50;
const LOOK_MS = 20;
const MAX_LOOKS = 5000;
/** The longest pause between WATCH and EXEC, and before a client abandons a blocking pop. */
const MAX_THINK_MS = 40;

export class CollectionClient {
  readonly #name: string;
  readonly #load: CollectionWorkload;
  readonly #random: SimRandom;
  readonly #draw: CommandGenerator;
  readonly #connections = new Map<SimMember, SimConnection>();
  #jobs = 0;

  constructor(name: string, load: CollectionWorkload, random: SimRandom) {
    this.#name = name;
    this.#load = load;
    this.#random = random;
    this.#draw = new CommandGenerator(random, name, load.plan.hasTinyPages ? 45 : 600);
  }

  async run(): Promise<void> {
    const { plan, workload, world } = this.#load;
    const random = this.#random;
    const untilDue = createBurstPacer(world, workload, random, plan.operations);
    for (let done = 0; done < plan.operations; done += 1) {
      await untilDue(done);
      const connection = await this.#connect();
      if (connection === undefined) continue;
      if (plan.hasQueues && random.chance(0.25)) await this.#useQueue(connection);
      else await this.#usePair(connection, this.#load.pickPair(random));
    }
  }

  async #connect(): Promise<SimConnection | undefined> {
    const { world } = this.#load;
    for (let looks = 0; looks < MAX_LOOKS; looks += 1) {
      const at = this.#random.pick(world.members);
      if (at.member !== undefined) {
        if (this.#connections.get(at)?.isOpen !== true) this.#connections.set(at, at.connect());
        return this.#connections.get(at);
      }
      await world.sleep(LOOK_MS);
    }
    return undefined;
  }

  async #usePair(connection: SimConnection, pair: KeyPair): Promise<unknown> {
    const [random, draw] = [this.#random, this.#draw];
    const { db, type, keys } = pair;
    const [key, other] = random.chance(0.8) ? keys : [keys[1], keys[0]];
    const timeoutMs = random.chance(0.05) ? HURRIED_MS : undefined;
    const ask = (
      form: CommandBatch['form'],
      commands: readonly CommandArgs[],
      level: Level = this.#level(),
    ): Promise<CommandBatchResult> =>
      this.#load.transact(this.#name, connection, pair, { db, keys, level, form, commands, timeoutMs });
    const kind = random.below(100);
    if (kind < 6) return ask('alone', [draw.onKey(key, other)]);
    if (kind < 7) {
      await ask('alone', [['SET', key, 'text']]);
      return ask('alone', [['DEL', key]]);
    }
    if (kind < 12) {
      // This read may be stale, so it is not in the history. It must still find a valid tree.
      const commands = commandsToReadWholeKey(type, key);
      const level = type === 'string' ? random.pick(['one', 2] as const) : 'one';
      return this.#load.send(this.#name, connection, { db, keys, level, form: 'alone', commands });
    }
    if (kind < 20) return this.#watchAndWrite(connection, pair);
    const blocking = kind < 30 ? draw.blocking(type, key, other) : undefined;
    // Pops try keys of different slots in turn, so only a move is atomic.
    if (blocking !== undefined && (!this.#load.crossesSlots || blocking[0] === 'BLMOVE'))
      return ask('alone', [blocking]);
    const commands = draw.commands(type, key, other);
    if (kind >= 50 && commands.length === 1) return ask('alone', commands);
    if (kind < 33) commands.push(['DEL', key]);
    if (kind < 50) commands.push(...draw.commands(type, key, other), ...draw.commands(type, other, key));
    // Without WATCH, a MULTI of reads and deletions would be split among the leaders.
    const form = this.#load.crossesSlots ? 'script' : random.pick(['multi', 'script'] as const);
    return ask(form, commands);
  }

  /** If the transaction runs, the watched key must still be as it was read. */
  async #watchAndWrite(connection: SimConnection, pair: KeyPair): Promise<void> {
    const { db, type, keys } = pair;
    const [load, name] = [this.#load, this.#name];
    const sending = { db, keys, level: 'strict', form: 'alone' } as const;
    const watch = await load.send(name, connection, { ...sending, commands: [['WATCH', keys[0]]] });
    const commands = commandsToReadWholeKey(type, keys[0]).slice(0, 1);
    const read =
      watch.outcome === 'applied' ? await load.transact(name, connection, pair, { ...sending, commands }) : watch;
    if (read.outcome === 'applied') {
      await load.world.sleep(this.#random.fraction() * MAX_THINK_MS);
      const writes = this.#draw.commands(type, ...keys);
      await load.transact(name, connection, pair, { ...sending, form: 'multi', commands: writes }, read);
    }
    // After a failure the key could still be watched.
    connection.close();
  }

  async #useQueue(connection: SimConnection): Promise<void> {
    const random = this.#random;
    const { popped, moved } = this.#load.queues;
    const ask = (...command: CommandArgs): Promise<CommandBatchResult> => {
      const sending = { db: LWW_DB, keys: [], level: this.#level(), form: 'alone', commands: [command] } as const;
      return this.#load.send(this.#name, connection, sending);
    };
    const isMoved = random.chance(0.5);
    if (random.chance(0.45)) {
      const jobs = Array.from({ length: random.pick([1, 1, 2]) }, () => `${this.#name}.job${(this.#jobs += 1)}`);
      const { outcome } = await ask('RPUSH', isMoved ? BLMOVE_SOURCE_KEY : random.pick(BLPOP_QUEUE_KEYS), ...jobs);
      for (const job of jobs) (isMoved ? moved : popped).pushed(job, outcome);
    } else if (isMoved) {
      const move = ask(
        'BLMOVE',
        BLMOVE_SOURCE_KEY,
        BLMOVE_DESTINATION_KEY,
        'LEFT',
        'RIGHT',
        randomBlockingTimeout(random),
      );
      if (random.chance(0.1)) await this.#load.world.sleep(random.below(MAX_THINK_MS)).then(() => connection.close());
      const { outcome, results } = await move;
      const job = (results[0] ?? undefined) as string | undefined;
      moved.moved(job, outcome);
      if (job === undefined || !connection.isOpen || random.chance(0.3)) return;
      moved.removed(job, (await ask('LREM', BLMOVE_DESTINATION_KEY, '1', job)).outcome);
    } else {
      const { outcome, results } = await ask('BLPOP', ...BLPOP_QUEUE_KEYS, randomBlockingTimeout(random));
      popped.popped((results[0] as CommandArgs | null | undefined)?.[1], outcome);
    }
  }

  #level(): Level {
    return this.#random.pick(['quorum', 'strict']);
  }
}
