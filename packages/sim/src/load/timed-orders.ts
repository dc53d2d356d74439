/**
 * Orders on one shared key, each of which records when it ran. This shows whether a command has started after its
 * client had left. An order writes a key of its own with a long TTL, so the remaining TTL gives the key's age.
 */
import { GAVE_UP, type LoadConnection } from './load-connection.ts';
import { EffectCount, type NumberReader, type Workload } from './workload.ts';
import { LOAD_KEY_PREFIX } from './write-workloads.ts';

const SHOP = `${LOAD_KEY_PREFIX}{orders}`;
const TTL_MS = 1_000_000_000;

/** The time for a departure to reach the leader of a busy ring. A command that starts later is a fault. */
const NOTICE_MS = 250;

/** The TTLs are read in small batches, because the time of a reading is known only to within its batch. */
const READ_BATCH = 20;

const ORDER_SCRIPT = `for _ = 1, tonumber(ARGV[2]) do end
redis.call('SET', KEYS[2], 1, 'PX', ARGV[1])
return redis.call('INCR', KEYS[1])`;

export class TimedOrders implements Workload {
  readonly #scriptIterations: number | undefined;
  readonly #orders = new EffectCount();
  /** The keys of the orders whose clients have given up, and when they did. */
  readonly #abandoned: { readonly key: string; readonly leftMs: number }[] = [];
  #serial = 0;

  /** An order is a transaction across slots, or a script in one slot that first loops `scriptIterations` times. */
  constructor(scriptIterations?: number) {
    this.#scriptIterations = scriptIterations;
  }

  async request(connection: LoadConnection): Promise<string | undefined> {
    this.#serial += 1;
    const isScript = this.#scriptIterations !== undefined;
    const key = `${isScript ? SHOP : `${LOAD_KEY_PREFIX}order`}:${this.#serial}`;
    const { error, leftMs } = await connection.send(
      isScript
        ? [['EVAL', ORDER_SCRIPT, '2', SHOP, key, String(TTL_MS), String(this.#scriptIterations)]]
        : [['MULTI'], ['INCRBY', SHOP, '1'], ['SET', key, '1', 'PX', String(TTL_MS)], ['EXEC']],
    );
    this.#orders.record(error);
    if (error === GAVE_UP && leftMs !== undefined) this.#abandoned.push({ key, leftMs });
    return error;
  }

  async check(read: NumberReader): Promise<string[]> {
    const [count] = await read([['GET', SHOP]]);
    return this.#orders.check('the number of orders', count);
  }

  async findLateStarts(read: NumberReader, nowMs: () => number): Promise<string[]> {
    const abandoned = this.#abandoned.splice(0);
    const delaysMs: number[] = [];
    for (let at = 0; at < abandoned.length; at += READ_BATCH) {
      const batch = abandoned.slice(at, at + READ_BATCH);
      const askedMs = nowMs();
      const ttlsMs = await read(batch.map(({ key }) => ['PTTL', key]));
      for (const [index, { leftMs }] of batch.entries()) {
        const ttlMs = ttlsMs[index] ?? -1;
        const delayMs = askedMs - (TTL_MS - ttlMs) - leftMs;
        if (ttlMs > 0 && delayMs > NOTICE_MS) delaysMs.push(delayMs);
      }
    }
    const latestMs = Math.round(delaysMs.reduce((latest, ms) => Math.max(latest, ms), 0));
    if (delaysMs.length === 0) return [];
    return [`${delaysMs.length} orders started after their clients had left, the latest by ${latestMs} ms`];
  }
}
