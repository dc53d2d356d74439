/**
 * Writes keys that nothing else touches, each once, and follows the feed without crashing. A current page must have
 * named every key that was acknowledged before it, and none of these may be named twice.
 */
import { isTransient } from '@torc/client/api/errors';
import type { SimRandom } from '../../random.ts';
import { bytesToText, LWW_DB } from '../buckets.ts';
import { type CursorAge, FeedClient, type FeedRun } from './feed-client.ts';

/** Expiry keeps the database small. It is longer than any retry of a write. */
const KEY_LIFE_MS = 600_000;

const BLOCKS_MS = [undefined, 1, 20, 200];

export class EntryChecker {
  readonly #run: FeedRun;
  readonly #random: SimRandom;
  readonly #client: FeedClient;
  #place: { readonly cursor: string; readonly age: CursorAge } | undefined;
  /** The keys whose writes began after the first cursor, and were acknowledged. */
  #acknowledged = new Set<string>();
  /** How often the feed has named each key as written. */
  #named = new Map<string, number>();
  #count = 0;

  constructor(run: FeedRun, random: SimRandom) {
    this.#run = run;
    this.#random = random.fork('blocks');
    this.#client = new FeedClient(run, LWW_DB, random);
  }

  async write(): Promise<void> {
    const key = `fed:${(this.#count += 1)}`;
    const acknowledged = this.#place === undefined ? undefined : this.#acknowledged;
    if (await succeeds(this.#client.send([['SET', key, key, 'PX', String(KEY_LIFE_MS)]]))) acknowledged?.add(key);
  }

  /** Reads until a page is current, or a command fails. */
  async read(): Promise<void> {
    await succeeds(this.#read());
  }

  async #read(): Promise<void> {
    const { violations, world } = this.#run;
    for (let isCurrent = false; !isCurrent;) {
      const age = this.#client.ageNow();
      this.#place ??= { cursor: await this.#client.takeCursor(), age };
      const due = [...this.#acknowledged];
      const blockMs = this.#random.pick(BLOCKS_MS);
      const reply = await this.#client.read(this.#place.cursor, this.#place.age, { blockMs });
      if (reply === undefined) {
        [this.#place, this.#acknowledged, this.#named] = [undefined, new Set<string>(), new Map<string, number>()];
        return;
      }
      ({ isCurrent } = reply);
      this.#place = { cursor: reply.cursor, age: isCurrent ? age : this.#place.age };
      for (const key of reply.changes.flatMap(({ event, key }) => (event === 'write' ? bytesToText(key) : [])))
        if (key.startsWith('fed:')) this.#named.set(key, (this.#named.get(key) ?? 0) + 1);
      for (const key of due) {
        const count = this.#named.get(key) ?? 0;
        if (count === 1 || (count === 0 && !isCurrent)) continue;
        violations.push(count > 1 ? `the write of ${key} is read ${count} times` : `a current page has missed ${key}`);
        this.#acknowledged.delete(key);
      }
    }
    world.probe.reached('judged: current pages of a feed');
  }
}

export async function succeeds(work: Promise<unknown>): Promise<boolean> {
  try {
    await work;
    return true;
  } catch (error) {
    if (!isTransient(error)) throw error;
    return false;
  }
}
