/**
 * Keeps a copy of a database with the library's `followFeed`, and crashes at random.
 *
 * An *audit* reads the database, waits for a current page, and reads it again. A key that has the same value both times
 * must have it in the copy too, unless it has changed and changed back. A second audit rules that out.
 */
import { latin1Bytes } from '@torc/base/bytes';
import { isTransient, TorcError } from '@torc/client/api/errors';
import { type ChangePage, type FeedSource, followFeed } from '@torc/client/api/feed-follower';
import type { SimRandom } from '../../random.ts';
import { bytesToText } from '../buckets.ts';
import { type CursorAge, FeedClient, type FeedRun } from './feed-client.ts';

const CRASH_CHANCE = 0.05;
const AUDIT_CHANCE = 0.05;
const KEYS_PER_FETCH = 64;

/** A key, and the result of DUMP. */
type Entry = readonly [key: string, value: string | undefined];

export class CopyKeeper {
  readonly client: FeedClient;
  /** The number of audits that have found no difference. */
  passedAudits = 0;
  readonly #run: FeedRun;
  readonly #random: SimRandom;
  readonly #copy = new Map<string, string>();
  #saved: { readonly cursor: string; readonly age: CursorAge } | undefined;
  /** The age of the newest cursor. */
  #age: CursorAge = { slowestClockMs: 0, causes: 0 };
  #isCurrent = false;
  #audited: Map<string, string | undefined> | undefined;
  #differences = new Set<string>();

  constructor(run: FeedRun, db: number, random: SimRandom) {
    this.client = new FeedClient(run, db, random.fork('client'));
    this.#run = run;
    this.#random = random;
  }

  /** `wait` is called between polls, and resolves to false to end the run. `isFinal` audits at every poll. */
  async run(wait: () => Promise<boolean>, isFinal = false): Promise<void> {
    const pause = async (): Promise<void> => {
      if (this.#isCurrent) await this.#audit(isFinal);
      this.#isCurrent = false;
      if (!(await wait())) throw new TorcError('aborted', 'the run is over');
    };
    try {
      for (;;) {
        this.#age = this.#saved?.age ?? this.#age;
        for await (const page of followFeed(this.#sourceOf(pause), this.#saved?.cursor))
          if (!this.#apply(page, !isFinal && this.#random.chance(CRASH_CHANCE))) break;
        this.#run.world.probe.reached('feed: a reader crashes');
      }
    } catch (error) {
      if (!(error instanceof TorcError && error.code === 'aborted')) throw error;
    }
  }

  /** Returns false after a crash, which applies only a part of the page. */
  #apply({ beginsListing, changes, cursor }: ChangePage<Entry>, crashes: boolean): boolean {
    const saved = cursor === undefined ? undefined : { cursor, age: this.#age };
    if (this.#run.world.probe.planted('feed-cursor-saved-early')) this.#saved = saved;
    if (beginsListing) {
      this.#copy.clear();
      [this.#saved, this.#audited] = [undefined, undefined];
    }
    for (const [key, value] of crashes ? changes.slice(0, this.#random.below(changes.length + 1)) : changes) {
      if (value === undefined) this.#copy.delete(key);
      else this.#copy.set(key, value);
    }
    if (!crashes && (cursor !== this.#saved?.cursor || cursor === undefined)) this.#saved = saved;
    return !crashes;
  }

  #sourceOf(pause: () => Promise<void>): FeedSource<Entry> {
    const { client } = this;
    const { probe, scheduler } = this.#run.world;
    const level = probe.planted('feed-reread-from-copy') ? 'one' : 'strict';
    let listedEarly: string[] | undefined;
    return {
      takeCursor: async () => {
        this.#isCurrent = false;
        if (probe.planted('feed-cursor-after-listing')) listedEarly = await this.#listSlowly();
        this.#age = client.ageNow();
        return client.takeCursor();
      },
      read: async (cursor) => {
        this.#isCurrent = false;
        const age = client.ageNow();
        const reply = await client.read(cursor, this.#age);
        this.#isCurrent = reply?.isCurrent === true;
        if (this.#isCurrent) this.#age = age;
        return reply;
      },
      list: () => this.#pages(listedEarly),
      fetch: async (changes) => {
        const keys = changes.slice(0, KEYS_PER_FETCH).map(({ key }) => bytesToText(key));
        const wasCurrent = this.#isCurrent;
        this.#isCurrent = false;
        const fetched = await this.#dump(keys, level);
        this.#isCurrent = wasCurrent;
        return { fetched, count: keys.length };
      },
      pause,
      monotonicMs: () => scheduler.nowMs(),
    };
  }

  async *#pages(listedEarly: readonly string[] | undefined): AsyncGenerator<readonly Uint8Array[]> {
    yield (listedEarly ?? (await this.#list())).map(latin1Bytes);
  }

  async #listSlowly(): Promise<string[]> {
    const keys = await this.#list();
    await this.#run.world.sleep(500);
    return keys;
  }

  async #list(): Promise<string[]> {
    const [keys] = await this.client.send([['KEYS', '*']]);
    return (keys as Uint8Array[]).map(bytesToText);
  }

  async #dump(keys: readonly string[], level: 'one' | 'strict' = 'strict'): Promise<Entry[]> {
    const replies =
      keys.length === 0
        ? []
        : await this.client.send(
            keys.map((key) => ['DUMP', key]),
            level,
          );
    return keys.map((key, at) => [key, replies[at] instanceof Uint8Array ? bytesToText(replies[at]) : undefined]);
  }

  /** Reading an expired key deletes it, so the copy's keys are read too. */
  async #audit(isFinal: boolean): Promise<void> {
    const before = this.#audited;
    if (before === undefined && !isFinal && !this.#random.chance(AUDIT_CHANCE)) return;
    let now: Map<string, string | undefined>;
    try {
      now = new Map(await this.#dump([...new Set([...(await this.#list()), ...this.#copy.keys()])]));
    } catch (error) {
      if (!isTransient(error)) throw error;
      return;
    }
    this.#audited = now;
    if (before === undefined) return;
    const differences = [...now].flatMap(([key, value]) => {
      const copied = this.#copy.get(key);
      const differs = before.has(key) && before.get(key) === value && copied !== value;
      return differs ? [JSON.stringify({ key, stored: value?.slice(0, 40), copied: copied?.slice(0, 40) })] : [];
    });
    const lasting = differences.find((one) => this.#differences.has(one));
    if (lasting !== undefined) this.#run.violations.push(`the copy of database ${this.client.db} differs: ${lasting}`);
    this.#differences = new Set(lasting === undefined ? differences : []);
    if (this.#differences.size === 0) this.#audited = undefined;
    if (differences.length === 0) this.passedAudits += 1;
    this.#run.world.probe.reached('judged: copies from a feed');
  }
}
