/**
 * Clients that watch keys, read them at any level, and then append to one in MULTI. If EXEC succeeds, the reads count
 * as a part of it, so the checker of appends finds no serial order if one of them was stale.
 */
import { type Level, levelText } from '@torc/base/consistency-level';
import { createBurstPacer } from './bursts.ts';
import { appendMarkOf, checkListAppends, type ListAppendCall, marksOf } from '../checkers/list-append.ts';
import type { SimRandom } from '../random.ts';
import { LWW_DB } from './buckets.ts';
import type { ClusterWorld } from './cluster-world.ts';
import { type CommandBatch, type CommandBatchResult, sendCommands } from './collections/send.ts';
import type { WorkloadPlan } from './plan.ts';
import type { SimConnection } from './sim-connection.ts';
import type { SimMember } from './sim-member.ts';

export const WATCHED_KEY_PREFIX = 'watched:';

export const ALL_READ_LEVELS: readonly Level[] = [
  'one',
  1,
  'local_one',
  'local_quorum',
  'sloppy',
  'quorum',
  'each_quorum',
  'two',
  'three',
  'all',
  'strict',
];

const CLIENTS = 3;
const PAIRS = 3;
/** The longest pauses between the steps of a transaction. In the last, a fault can begin or end. */
const THINK_MS = [0, 0, 0, 20, 20, 20, 200, 2000];
const LAST_READ_MS = 10_000;

interface WatchedAppend {
  /** The keys to read. The transaction appends to the first. */
  readonly keys: readonly [string, ...string[]];
  readonly level: Level;
  /** Default: `keys`. A key that is not watched must not change after the read. */
  readonly watched?: readonly string[];
  readonly beforeRead?: () => Promise<void> | undefined;
  readonly beforeExec?: () => Promise<void>;
}

export class WatchWorkload {
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #keys = new Set<string>();
  readonly #calls: ListAppendCall[] = [];
  #events = 0;

  constructor(world: ClusterWorld, random: SimRandom) {
    this.#world = world;
    this.#random = random;
  }

  async run(plan: WorkloadPlan): Promise<void> {
    await Promise.all(Array.from({ length: CLIENTS }, (_, n) => this.#runClient(this.#random.fork(`${n}`), plan)));
  }

  /** Appends to a key without WATCH. */
  async append(member: SimMember, key: string): Promise<void> {
    const connection = member.connect();
    this.#keys.add(key);
    await this.#exec(connection, key, new Map());
    connection.close();
  }

  /** Returns whether EXEC has succeeded. Like a client that pipelines, it continues if WATCH has failed. */
  async appendUnderWatch(member: SimMember, steps: WatchedAppend): Promise<boolean> {
    const { keys, level, watched = keys } = steps;
    const connection = member.connect();
    for (const key of keys) this.#keys.add(key);
    await send(connection, ['WATCH', ...watched], { level });
    await steps.beforeRead?.();
    const { outcome, results } = await send(connection, [keys.length === 1 ? 'GET' : 'MGET', ...keys], { level });
    await steps.beforeExec?.();
    const values = [results[0]].flat();
    const reads = new Map(keys.map((key, at) => [key, marksOf(values[at])]));
    const isCommitted = outcome === 'applied' && (await this.#exec(connection, keys[0], reads));
    connection.close();
    if (isCommitted) this.#world.probe.reached(`watch: committed after a read at ${levelText(level)}`);
    return isCommitted;
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const connection = this.#random.pick(this.#world.members).connect();
    const final = new Map<string, readonly string[]>();
    for (const key of this.#keys) {
      const read = await this.#world.settle(send(connection, ['GET', key], { timeoutMs: LAST_READ_MS }));
      if (read.outcome !== 'applied') return [`after healing: ${key} cannot be read: ${read.code ?? read.outcome}`];
      final.set(key, marksOf(read.results[0]));
    }
    const violation = checkListAppends(this.#calls, final);
    return violation === undefined ? [] : [`appends under WATCH: ${violation}`];
  }

  /** The two keys of a pair are in different slots if the run has cross-slot transactions. */
  async #runClient(random: SimRandom, workload: WorkloadPlan): Promise<void> {
    const { transactions, watches } = workload;
    const world = this.#world;
    const operations = watches?.operations ?? 0;
    const think = (): Promise<void> => world.sleep(random.fraction() * random.pick(THINK_MS));
    const untilDue = createBurstPacer(world, workload, random, operations);
    for (let done = 0; done < operations; done += 1) {
      await untilDue(done);
      const running = world.members.filter(({ server }) => server !== undefined);
      if (running.length === 0) continue;
      const [pair, side] = [random.below(PAIRS), random.below(2)];
      const keyAt = (at: number): string =>
        WATCHED_KEY_PREFIX + (transactions === undefined ? `{${pair}}${at}` : `${pair}-${at}`);
      const keys: WatchedAppend['keys'] = random.chance(0.6) ? [keyAt(side)] : [keyAt(side), keyAt(1 - side)];
      const level = random.pick(ALL_READ_LEVELS);
      // A replica is most likely to be behind directly after a write.
      if (random.chance(0.5)) await this.append(random.pick(running), random.pick(keys));
      await this.appendUnderWatch(random.pick(running), { keys, level, beforeRead: think, beforeExec: think });
    }
  }

  async #exec(connection: SimConnection, key: string, seen: ListAppendCall['reads']): Promise<boolean> {
    const sent = (this.#events += 1);
    const name = `w${sent}`;
    const { outcome } = await send(connection, ['APPEND', key, `${appendMarkOf(name, [key])} `], { form: 'multi' });
    const reads = outcome === 'applied' ? seen : new Map<string, string[]>();
    this.#calls.push({ name, sent, replied: (this.#events += 1), outcome, appends: true, reads });
    this.#world.trace.note(() => `${name} appends to ${key}: ${outcome}`);
    return outcome === 'applied';
  }
}

function send(
  connection: SimConnection,
  command: readonly string[],
  options: Partial<CommandBatch>,
): Promise<CommandBatchResult> {
  return sendCommands(connection, {
    db: LWW_DB,
    level: 'strict',
    form: 'alone',
    keys: [],
    commands: [command],
    ...options,
  });
}
