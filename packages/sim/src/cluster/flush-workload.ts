/**
 * Clients that fill a database with strings and paged lists, read it and flush it, always with flush marks. They also
 * write hints, each to a key of its own. Those from before the first jump of a clock are checked.
 */
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { createBurstPacer } from './bursts.ts';
import { checkFlushedHint, checkFlushHistory, type FlushHistory, type StampedCall } from '../checkers/flush-history.ts';
import type { SimRandom } from '../random.ts';
import { FLUSHED_DB } from './buckets.ts';
import type { ClusterWorld, ClusterWorldOptions } from './cluster-world.ts';
import { type CommandBatch, type CommandBatchResult, sendCommands } from './collections/send.ts';
import { convergenceProblems } from './convergence.ts';
import { type FaultKind, isDataLoss } from './fault-plan.ts';
import type { ClusterPlan, FlushWorkloadPlan } from './plan.ts';
import { SimShardingOperator } from './sharding-operator.ts';

/** Every flush writes marks, and the engines have room for them. */
export const FLUSH_WORLD_OPTIONS: Pick<ClusterWorldOptions, 'engineScale' | 'overrides'> = {
  engineScale: 512,
  overrides: { node: { limits: { ...DEFAULT_NODE_OPTIONS.limits, flushKeys: 0 } } },
};

const CLIENTS = 3;
const KEYS: readonly string[] = Array.from({ length: 24 }, (_, n) => (n % 4 === 0 ? `list${n}` : `text${n}`));
const HINTED_PREFIXES: readonly string[] = ['hinted0', 'hinted1', 'hinted2'];
/** A write at level `one` may be lost with its disk. A node that has lost data also moves its stamps a minute ahead. */
const losesDisk = (kind: FaultKind): boolean => isDataLoss(kind) || kind === 'replace-node';
/** A restart can put a node's stamps this far ahead of the fastest clock. */
const STAMP_LEAD_MS = 1000;
const LIST_LENGTH = 60;
const ELEMENT_BYTES = 40;
/** A flush that has failed may still run for this long, on a node that was paused or cut off. */
const LATE_FLUSH_MS = 20_000;
const FREED_WITHIN_MS = 30_000;
const LAST_READ_MS = 10_000;

type Sent = CommandBatchResult & Omit<StampedCall, 'outcome'>;

export class FlushWorkload {
  readonly #cluster: ClusterPlan;
  readonly #plan: FlushWorkloadPlan;
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #flushes: StampedCall[] = [];
  readonly #history: FlushHistory = { writes: [], flushes: this.#flushes, reads: [] };
  readonly #hints = new Map<string, StampedCall>();
  readonly #violations: string[] = [];
  #firstJumpMs = Infinity;

  constructor(cluster: ClusterPlan, plan: FlushWorkloadPlan, world: ClusterWorld, random: SimRandom) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#world = world;
    this.#random = random;
  }

  async run(): Promise<void> {
    const { faults, layoutEveryMs } = this.#cluster;
    const jumps = faults.filter(({ kind }) => kind === 'clock-jump' || losesDisk(kind));
    this.#firstJumpMs = this.#world.scheduler.nowMs() + Math.min(...jumps.map(({ atMs }) => atMs));
    const layouts = new SimShardingOperator(this.#world, this.#random.fork('layouts'), FLUSHED_DB);
    if (layoutEveryMs !== undefined) layouts.begin(layoutEveryMs);
    await Promise.all(Array.from({ length: CLIENTS }, (_, n) => this.#runClient(n)));
    await layouts.end();
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const world = this.#world;
    const keys = [...KEYS, ...this.#hints.keys()].map((key) => ({ db: FLUSHED_DB, key }));
    const unsettled = (): string | undefined => {
      const pending = world.members.find(({ running }) => running.node.engine.flushMarks.any);
      return pending === undefined ? convergenceProblems(world, keys)[0] : `${pending.id} still has pending marks`;
    };
    for (let waitedMs = 0; unsettled() !== undefined; waitedMs += 500) {
      if (waitedMs >= FREED_WITHIN_MS) return [`flushes: after healing, ${unsettled()}`];
      world.slack.wake();
      await world.pass(500);
    }
    for (const key of KEYS) {
      if (!(await world.settle(this.#read([key], LAST_READ_MS)))) return [`after healing: ${key} cannot be read`];
    }
    const problems = [...this.#violations, checkFlushHistory(this.#history), await world.settle(this.#checkHints())];
    return problems.filter((one) => one !== undefined).map((one) => `flushes: ${one}`);
  }

  async #checkHints(): Promise<string | undefined> {
    const mayBeLost = this.#cluster.faults.some(({ kind }) => losesDisk(kind));
    for (const [key, hint] of this.#hints) {
      if (hint.outcome !== 'applied' || hint.endedMs >= this.#firstJumpMs) continue;
      const { results } = await this.#send([['GET', key]], { timeoutMs: LAST_READ_MS });
      if (results.length === 0) return `after healing: ${key} cannot be read`;
      const isPresent = valueOf(results[0]) !== undefined;
      const problem = isPresent || !mayBeLost ? checkFlushedHint(key, hint, isPresent, this.#flushes) : undefined;
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  async #runClient(client: number): Promise<void> {
    const [world, random, { count, isUnsharded, operations }] = [
      this.#world,
      this.#random.fork(`${client}`),
      this.#plan,
    ];
    const ownKeys = KEYS.filter((_, at) => at % CLIENTS === client);
    const staysUnsharded = isUnsharded && this.#cluster.layoutEveryMs === undefined;
    const untilDue = createBurstPacer(world, this.#cluster.workload, random, operations);
    for (let done = 0; done < operations; done += 1) {
      await untilDue(done);
      if (world.members.every(({ server }) => server === undefined)) await world.sleep(100);
      else if (random.chance(count / (CLIENTS * operations))) await this.#flush();
      else if (random.chance(0.1)) await this.#writeHint(`${random.pick(HINTED_PREFIXES)}.${client}.${done}`);
      else if (random.chance(0.5)) await this.#write(random.pick(ownKeys), `${client}.${done}`);
      else if (staysUnsharded && random.chance(0.2)) await this.#count();
      else await this.#read(staysUnsharded ? KEYS : [random.pick(KEYS)]);
    }
  }

  /** Call before a flush, which would remove a hint that has outlived an earlier one. */
  async #checkListedHints(): Promise<void> {
    const flushes = [...this.#flushes];
    const [keys] = (await this.#send([['KEYS', 'hinted*']])).results;
    for (const key of Array.isArray(keys) ? keys.map(String) : []) {
      const hint = this.#hints.get(key);
      const problem = hint?.outcome === 'applied' ? checkFlushedHint(key, hint, true, flushes) : undefined;
      if (problem !== undefined) this.#violations.push(problem);
    }
  }

  async #flush(): Promise<void> {
    await this.#checkListedHints();
    const { sentMs, endedMs, minStampMs, maxStampMs, outcome } = await this.#send([['FLUSHDB']]);
    const lateMs = outcome === 'applied' ? 0 : LATE_FLUSH_MS;
    this.#flushes.push({ sentMs, outcome, minStampMs, endedMs: endedMs + lateMs, maxStampMs: maxStampMs + lateMs });
    this.#world.trace.note(() => `FLUSHDB: ${outcome}`);
  }

  async #writeHint(key: string): Promise<void> {
    this.#hints.set(key, await this.#send([['SET', key, 'v']], { level: 'one' }));
  }

  async #write(key: string, value: string): Promise<void> {
    const elements = Array<string>(LIST_LENGTH).fill(value.padEnd(ELEMENT_BYTES));
    // The list replaces the key's value in one step, so no fault can leave the key absent.
    const push = [
      ['RPUSH', `{${key}}new`, ...elements],
      ['LTRIM', `{${key}}new`, `-${LIST_LENGTH}`, '-1'],
      ['RENAME', `{${key}}new`, key],
    ];
    const commands = isList(key) ? push : [['SET', key, value]];
    const { sentMs, endedMs, outcome, results } = await this.#send(commands);
    const isWhole = results.length === commands.length && !String(results.at(-1)).startsWith('-');
    this.#history.writes.push({
      key,
      value,
      sentMs,
      endedMs,
      outcome: outcome === 'applied' && !isWhole ? 'unknown' : outcome,
    });
  }

  async #read(keys: readonly string[], timeoutMs?: number): Promise<boolean> {
    const commands = keys.map((key) => (isList(key) ? ['LRANGE', key, '0', '-1'] : ['GET', key]));
    const { sentMs, endedMs, results } = await this.#send(commands, { timeoutMs });
    if (results.length < keys.length) return false;
    this.#history.reads.push({ sentMs, endedMs, values: new Map(keys.map((key, at) => [key, valueOf(results[at])])) });
    return true;
  }

  /** The engine's count of records is not exact once a damaged record has been overwritten. */
  async #count(): Promise<void> {
    const [size, keys] = (await this.#send([['DBSIZE'], ['KEYS', '*']])).results;
    if (!Array.isArray(keys) || this.#world.hasCorruptedMember) return;
    if (size !== keys.length) this.#violations.push(`DBSIZE is ${String(size)}, but KEYS lists ${keys.length} keys`);
  }

  async #send(commands: CommandBatch['commands'], options: Partial<CommandBatch> = {}): Promise<Sent> {
    const { members, scheduler } = this.#world;
    const running = members.filter(({ server }) => server !== undefined);
    const connection = this.#random.pick(running.length > 0 ? running : members).connect();
    const form = commands.length === 1 ? 'alone' : 'multi';
    const clocks = (): number[] => this.#world.members.map(({ clock }) => clock.wallMs());
    const [sentMs, slowestMs] = [scheduler.nowMs(), Math.min(...clocks())];
    const result = await sendCommands(connection, {
      db: FLUSHED_DB,
      level: 'strict',
      form,
      keys: [],
      commands,
      ...options,
    });
    connection.close();
    const endedMs = scheduler.nowMs();
    const [minStampMs, maxStampMs] =
      endedMs < this.#firstJumpMs ? [slowestMs, Math.max(...clocks()) + STAMP_LEAD_MS] : [0, Infinity];
    return { ...result, sentMs, endedMs, minStampMs, maxStampMs };
  }
}

function isList(key: string): boolean {
  return key.startsWith('list');
}

/** A list that is not whole yields a value that was never written. */
function valueOf(reply: unknown): string | undefined {
  if (!Array.isArray(reply)) return typeof reply === 'string' ? reply : undefined;
  if (reply.length === 0) return undefined;
  return reply.length === LIST_LENGTH && new Set(reply).size === 1 ? String(reply[0]).trim() : 'a broken list';
}
