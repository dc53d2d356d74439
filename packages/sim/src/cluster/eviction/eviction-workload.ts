/**
 * The eviction workload of a cluster run. Its clients write several times the budget into a separate database, and
 * occasionally change that budget. `cache-history.ts` checks the replies, and `stored-sizes.ts` checks the sizes.
 */
import type { Level } from '@torc/base/consistency-level';
import { createBurstPacer } from '../bursts.ts';
import type { SimCoverageAndFaultProbe } from '../../probe.ts';
import type { SimRandom } from '../../random.ts';
import { cacheDatabaseOf } from '../buckets.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { CommandArgs } from '../collections/model/keyspace.ts';
import { type CommandBatchResult, sendCommands } from '../collections/send.ts';
import { administer } from '../operator.ts';
import type { ClusterPlan, EvictionWorkloadPlan } from '../plan.ts';
import type { SimMember } from '../sim-member.ts';
import { CacheHistory } from './cache-history.ts';
import { checkStoredSizes } from './stored-sizes.ts';

const CLIENTS = 3;
const CACHED_KEYS = 80;
/**
 * The number of keys that must not be evicted: in the database without a policy, and in the cache if it is volatile.
 */
const KEPT_KEYS = 6;
const TTL_SECONDS = '1000000';

const SETUP_ATTEMPTS = 50;
const RETRY_MS = 200;
const EPISODE_PAUSE_MS = 60;
const LAST_READ_MS = 10_000;

export class EvictionWorkload {
  readonly #cluster: ClusterPlan;
  readonly #plan: EvictionWorkloadPlan;
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #db: number;
  readonly #isVolatile: boolean;
  readonly #history = new CacheHistory();
  readonly #counts: Record<string, number> = {};
  /** The command that reads each key which has been written, by database and name. */
  readonly #reads = new Map<string, { readonly db: number; readonly command: CommandArgs }>();
  #writes = 0;
  #policyToggles = 0;

  constructor(cluster: ClusterPlan, plan: EvictionWorkloadPlan, world: ClusterWorld, random: SimRandom) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#world = world;
    this.#random = random;
    this.#db = cacheDatabaseOf(cluster.shape);
    this.#isVolatile = plan.policy.startsWith('volatile');
  }

  /** Returns the operations by outcome, the evictions, and the keys that clients have seen disappear. */
  countsWith({ counts }: SimCoverageAndFaultProbe): Record<string, number> {
    const evictions = ['key', 'paged collection'].map((what) => counts.get(`eviction: ${what} evicted`) ?? 0);
    const evicted = evictions.reduce((sum, count) => sum + count);
    return { ...this.#counts, 'keys evicted': evicted, 'keys seen to go': this.#history.goneCount };
  }

  /** Sets the budget. With `maxmemory`, all other databases are first exempted from it. */
  async configure(): Promise<string[]> {
    const others = this.#world.topology.buckets.map(({ db }) => db).filter((db) => db !== this.#db);
    const exempt = ['TORC.DB', 'CACHE', others.join(), '0', 'noeviction'];
    for (const command of [...(this.#plan.usesMaxmemory ? [exempt] : []), this.#budgetCommand(this.#plan.maxBytes)]) {
      let attempts = 0;
      while (!(await administer(this.#world.members[0], command)) && (attempts += 1) < SETUP_ATTEMPTS)
        await this.#world.sleep(RETRY_MS);
      if (attempts === SETUP_ATTEMPTS) return [`[${command.join(' ')}] keeps failing`];
    }
    return [];
  }

  async run(): Promise<void> {
    await Promise.all(Array.from({ length: CLIENTS }, (_, n) => this.#runClient(this.#random.fork(`client ${n}`))));
  }

  /** Runs one more client, without bursts. */
  async runUntil(isOver: () => boolean, random: SimRandom): Promise<void> {
    for (; !isOver(); await this.#world.sleep(random.fraction() * 2 * EPISODE_PAUSE_MS)) await this.#operate(random);
  }

  /** Removes the policy and its budget, or sets them again, in turn. Resolves to whether the command has succeeded. */
  togglePolicy(member: SimMember): Promise<boolean> {
    const removes = (this.#policyToggles += 1) % 2 === 1;
    return administer(
      member,
      removes ? this.#budgetCommand(0, 'noeviction') : this.#budgetCommand(this.#plan.maxBytes),
    );
  }

  /** Reads every key once more, and checks the sizes. The ring must have healed. */
  async checkFinalState(): Promise<string[]> {
    const failures = this.#policyToggles > 0 ? await this.#world.settle(this.configure()) : [];
    if (failures.length > 0) return failures;
    for (const name of this.#reads.keys()) {
      const isRead = await this.#world.settle(this.#read(name, this.#random, LAST_READ_MS));
      if (!isRead) return [`after healing: ${name} cannot be read`];
    }
    return checkStoredSizes(this.#world, this.#db);
  }

  checkHistories(): string[] {
    return this.#history.check();
  }

  async #runClient(random: SimRandom): Promise<void> {
    const [world, { operations }] = [this.#world, this.#plan];
    const untilDue = createBurstPacer(world, this.#cluster.workload, random, operations);
    for (let done = 0; done < operations; done += 1) {
      await untilDue(done);
      await this.#operate(random);
    }
  }

  #operate(random: SimRandom): Promise<unknown> {
    const kind = random.below(100);
    if (kind < 1) return this.#changeBudget(random);
    if (kind < 5) return this.#writeKept(this.#db + 1, random);
    if (kind < 9 && this.#isVolatile) return this.#writeKept(this.#db, random);
    if (kind < 15) return this.#writeList(random);
    if (kind < 25) return this.#useQueue(random);
    if (kind < 60 && this.#reads.size > 0) return this.#read(random.pick([...this.#reads.keys()]), random);
    const [key, value] = [`k${random.below(CACHED_KEYS)}`, this.#newValue(random.pick([10, 100, 400]))];
    const expiry = this.#isVolatile || random.chance(0.2) ? ['EX', TTL_SECONDS] : [];
    // At `quorum` the write may become a hint.
    const level = random.pick(['sloppy', 'strict'] as const);
    return this.#write({ db: this.#db, value, level, read: ['GET', key] }, [['SET', key, value, ...expiry]], random);
  }

  async #changeBudget(random: SimRandom): Promise<void> {
    const member = random.pick(this.#world.members);
    await administer(member, this.#budgetCommand(this.#plan.maxBytes * random.pick([1, 2])));
  }

  #writeKept(db: number, random: SimRandom): Promise<void> {
    const [key, value] = [`kept${random.below(KEPT_KEYS)}`, this.#newValue(10)];
    return this.#write(
      { db, value, level: 'strict', read: ['GET', key], mustStay: true },
      [['SET', key, value]],
      random,
    );
  }

  /** The list is written once, so it must be whole or absent. */
  #writeList(random: SimRandom): Promise<void> {
    const elements = Array.from({ length: 1 + random.below(8) }, () => this.#newValue(random.pick([10, 60, 600])));
    const key = `list${this.#writes}`;
    const written = {
      db: this.#db,
      value: elements.join(),
      level: 'strict',
      read: ['LRANGE', key, '0', '-1'],
    } as const;
    return this.#write(written, [['RPUSH', key, ...elements], ...this.#expiryOf(key)], random);
  }

  /** Edits the pages of a list in various ways, to test the size accounting. The replies are not checked. */
  #useQueue(random: SimRandom): Promise<unknown> {
    const key = `queue${random.below(2)}`;
    const push = ['RPUSH', key, ...Array.from({ length: 3 }, () => this.#newValue(random.pick([10, 60, 600])))];
    const edit = random.pick([push, push, ['LPOP', key, '2'], ['LTRIM', key, '-2', '-1'], ['DEL', key]]);
    return this.#send(this.#db, 'strict', [edit, ...this.#expiryOf(key)], random);
  }

  #expiryOf(key: string): CommandArgs[] {
    return this.#isVolatile ? [['EXPIRE', key, TTL_SECONDS]] : [];
  }

  #newValue(length: number): string {
    return `v${(this.#writes += 1)}`.padEnd(length, '.');
  }

  async #write(
    { db, value, level, read, mustStay = false }: Written,
    commands: readonly CommandArgs[],
    random: SimRandom,
  ): Promise<void> {
    const name = `${db}/${read[1]}`;
    const beganMs = this.#world.scheduler.nowMs();
    this.#reads.set(name, { db, command: read });
    this.#history.noteWrite(name, value, mustStay);
    const sent = await this.#send(db, level, commands, random);
    if (level === 'strict' && sent?.outcome === 'applied' && sent.commands[0] === commands[0])
      this.#history.noteSighting(name, { value, beganMs, endedMs: this.#world.scheduler.nowMs() });
  }

  async #read(name: string, random: SimRandom, timeoutMs?: number): Promise<boolean> {
    const { db, command } = this.#reads.get(name) as { db: number; command: CommandArgs };
    const beganMs = this.#world.scheduler.nowMs();
    const sent = await this.#send(db, 'strict', [command], random, timeoutMs);
    if (sent?.outcome !== 'applied') return false;
    const value = [sent.results[0] as string | CommandArgs | null].flat().join() || undefined;
    this.#history.noteSighting(name, { value, beganMs, endedMs: this.#world.scheduler.nowMs() });
    return true;
  }

  /** Resolves to `undefined` if no member is running. */
  async #send(
    db: number,
    level: Level,
    commands: readonly CommandArgs[],
    random: SimRandom,
    timeoutMs?: number,
  ): Promise<CommandBatchResult | undefined> {
    const running = this.#world.members.filter(({ member }) => member !== undefined);
    if (running.length === 0) return undefined;
    const connection = random.pick(running).connect();
    const form = commands.length === 1 ? 'alone' : 'multi';
    const sent = await sendCommands(connection, { db, level, form, keys: [], commands, timeoutMs });
    connection.close();
    const shown = (words: readonly unknown[]): string => words.map((word) => String(word).slice(0, 12)).join(' ');
    this.#world.trace.note(
      () => `cache ${db} ${level} [${shown(commands[0] ?? [])}]: ${sent.outcome} ${shown(sent.results)}`,
    );
    this.#counts[sent.outcome] = (this.#counts[sent.outcome] ?? 0) + 1;
    return sent;
  }

  #budgetCommand(maxBytes: number, policy: EvictionWorkloadPlan['policy'] = this.#plan.policy): CommandArgs {
    return this.#plan.usesMaxmemory
      ? ['CONFIG', 'SET', 'maxmemory', String(maxBytes), 'maxmemory-policy', policy]
      : ['TORC.DB', 'CACHE', String(this.#db), String(maxBytes), policy];
  }
}

interface Written {
  readonly db: number;
  /** What `read` returns afterwards. The elements of a list are joined by commas. */
  readonly value: string;
  readonly level: Level;
  readonly read: CommandArgs;
  readonly mustStay?: boolean;
}
