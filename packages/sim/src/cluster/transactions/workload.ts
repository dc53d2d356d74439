/**
 * Clients that append to a few keys in different slots and read them: alone, in MULTI, under WATCH, and from a script
 * whose keys depend on the data. Half of the keys are strings, and the others are lists.
 */
import { transactionBucketOf } from '@torc/storage/key';
import { appendMarkOf, checkListAppends, type ListAppendCall } from '../../checkers/list-append.ts';
import type { SimRandom } from '../../random.ts';
import { LWW_DB } from '../buckets.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import { type CommandBatch, type CommandBatchResult, sendCommands } from '../collections/send.ts';
import type { ClusterPlan, TransactionWorkloadPlan } from '../plan.ts';
import type { SimConnection } from '../sim-connection.ts';

export const APPENDED_KEY_PREFIX = 'tx-';

/**
 * Follows two links, each given by a list's length, and appends to the first and the last key unless ARGV[1] is empty.
 */
const FOLLOW_LINKS = `local name, seen = table.remove(ARGV, 1), {}
local function isList(key) return key:find('list') end
local function follow(key)
  local marks = isList(key) and table.concat(redis.call('LRANGE', key, 0, -1)) or redis.call('GET', key) or ''
  seen[#seen + 1] = {key, marks}
  return ARGV[1 + (#marks + #seen) % #ARGV]
end
local last = follow(follow(KEYS[1]))
local written = name == '' and {} or last == KEYS[1] and {last} or {KEYS[1], last}
for _, key in ipairs(written) do
  redis.call(isList(key) and 'RPUSH' or 'APPEND', key, name .. ':' .. table.concat(written, ',') .. ' ')
end
return seen`;

const FORMS = ['read', 'append', 'multi', 'multi', 'watch', 'script', 'script', 'reading-script'] as const;
const LAST_READ_MS = 10_000;
const RESOLVED_WITHIN_MS = 5000;

type Result = Pick<ListAppendCall, 'outcome' | 'reads'>;

export class TransactionWorkload {
  readonly #plan: TransactionWorkloadPlan;
  readonly #cluster: ClusterPlan;
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #keys: readonly string[];
  readonly #calls: ListAppendCall[] = [];
  #events = 0;

  constructor(cluster: ClusterPlan, plan: TransactionWorkloadPlan, world: ClusterWorld, random: SimRandom) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#world = world;
    this.#random = random;
    // Some keys share a slot, so that a lock can grow.
    this.#keys = Array.from({ length: plan.keys }, (_, n) => {
      return `${APPENDED_KEY_PREFIX}{${Math.max(n, 1)}}${n % 2 === 0 ? 'text' : 'list'}`;
    });
  }

  async run(): Promise<void> {
    await Promise.all(Array.from({ length: this.#plan.clients }, (_, n) => this.#runClient(`t${n}`)));
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const world = this.#world;
    world.slack.wake();
    await world.pass(RESOLVED_WITHIN_MS);
    const busy = world.members.find(({ running: { node, transactions } }) => {
      return (
        !transactions.isIdle ||
        (!node.engine.parts.dropping.any &&
          node.engine.valueCount(transactionBucketOf(LWW_DB)) > 0 &&
          !this.#hasLostData)
      );
    });
    if (busy !== undefined) return [`after healing: ${busy.id} still has a lock, an intent or a commit record`];
    const connection = this.#random.pick(world.members).connect();
    const final = new Map<string, readonly string[]>();
    for (const key of this.#keys) {
      const { code, outcome, results } = await world.settle(send(connection, 'alone', [readOf(key)], LAST_READ_MS));
      if (outcome !== 'applied') return [`after healing: ${key} cannot be read: ${code ?? outcome}`];
      final.set(key, marksOf(results[0]));
    }
    const violation = checkListAppends(this.#calls, final);
    return violation === undefined ? [] : [`appends across slots: ${violation}`];
  }

  /** The engine's count of records is not exact once a damaged record has been overwritten. */
  get #hasLostData(): boolean {
    return this.#cluster.faults.some(({ kind }) => kind === 'bit-rot');
  }

  /** Keeps to the bursts of the other clients. */
  async #runClient(client: string): Promise<void> {
    const [world, random, { operations }] = [this.#world, this.#random.fork(client), this.#plan];
    const { clients, pace } = this.#cluster.workload;
    const bursts = pace.burst === 0 ? 0 : Math.ceil((clients[0]?.operations ?? 0) / pace.burst);
    const beganMs = world.scheduler.nowMs();
    for (let done = 0; done < operations; done += 1) {
      const burstMs = beganMs + Math.floor((done * bursts) / operations) * pace.everyMs;
      await world.sleep(Math.max(0, burstMs - world.scheduler.nowMs()) + random.fraction() * 2 * pace.pauseMs);
      const running = world.members.filter(({ server }) => server !== undefined);
      if (running.length === 0) await world.sleep(100);
      else await this.#call(random.pick(running).connect(), `${client}.${done}`, random);
    }
  }

  async #call(connection: SimConnection, name: string, random: SimRandom): Promise<void> {
    const form = random.pick(FORMS);
    const pick = (count: number): string[] => [
      ...new Set(Array.from({ length: count }, () => random.pick(this.#keys))),
    ];
    const appends = form !== 'read' && form !== 'reading-script';
    const sent = (this.#events += 1);
    let result: Result;
    if (form === 'read')
      result = await readAndAppend(connection, name, pick(this.#plan.splitsReads === true ? 3 : 1), []);
    else if (form === 'append') result = await readAndAppend(connection, name, [], pick(1));
    else if (form === 'multi')
      result = await readAndAppend(connection, name, pick(random.below(3)), pick(1 + random.below(3)));
    else if (form === 'watch') result = await appendUnderWatch(connection, name, random.pick(this.#keys), pick(2));
    else result = await followLinks(connection, [random.pick(this.#keys), appends ? name : '', ...this.#keys]);
    connection.close();
    this.#calls.push({ name, sent, replied: (this.#events += 1), appends, ...result });
    this.#world.trace.note(() => `${name} ${form}: ${result.outcome}`);
  }
}

async function readAndAppend(
  connection: SimConnection,
  name: string,
  read: readonly string[],
  written: readonly string[],
): Promise<Result> {
  const commands = [...read.map(readOf), ...appendsOf(name, written)];
  const { outcome, results } = await send(connection, commands.length === 1 ? 'alone' : 'multi', commands);
  const seen = results.length === commands.length ? read : [];
  return { outcome, reads: new Map(seen.map((key, at) => [key, marksOf(results[at])])) };
}

/** If EXEC succeeds, the read of the watched key counts as a part of it. */
async function appendUnderWatch(
  connection: SimConnection,
  name: string,
  key: string,
  written: readonly string[],
): Promise<Result> {
  const watch = await send(connection, 'alone', [['WATCH', key]]);
  const read = watch.outcome === 'applied' ? await readAndAppend(connection, name, [key], []) : undefined;
  if (read?.outcome !== 'applied') return { outcome: 'rejected', reads: new Map() };
  const { outcome } = await send(connection, 'multi', appendsOf(name, written));
  return { outcome, reads: outcome === 'applied' ? read.reads : new Map() };
}

async function followLinks(connection: SimConnection, args: readonly string[]): Promise<Result> {
  const { outcome, results } = await send(connection, 'alone', [['EVAL', FOLLOW_LINKS, '1', ...args]]);
  const seen = (results[0] ?? []) as readonly (readonly [string, string])[];
  return { outcome, reads: new Map(seen.map(([key, marks]) => [key, marksOf(marks)])) };
}

/** At `strict`, no read is served without a leader. */
function send(
  connection: SimConnection,
  form: CommandBatch['form'],
  commands: CommandBatch['commands'],
  timeoutMs?: number,
): Promise<CommandBatchResult> {
  return sendCommands(connection, { db: LWW_DB, level: 'strict', form, keys: [], commands, timeoutMs });
}

function readOf(key: string): string[] {
  return key.endsWith('list') ? ['LRANGE', key, '0', '-1'] : ['GET', key];
}

function appendsOf(name: string, keys: readonly string[]): string[][] {
  return keys.map((key) => [key.endsWith('list') ? 'RPUSH' : 'APPEND', key, `${appendMarkOf(name, keys)} `]);
}

function marksOf(reply: unknown): string[] {
  return [reply].flat().join('').split(' ').slice(0, -1);
}
