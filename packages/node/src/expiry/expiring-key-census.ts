/**
 * Counts the keys that have an expiry, for INFO. No such count is stored, so it reads a sample of each database. It
 * splits the database into parts of equal size, and reads the start of each, so that a large hash tag gets its share.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { runInBackground } from '@torc/storage/background-errors';
import { splitBucket } from '@torc/storage/read/split-bucket';
import type { NodeParts } from '../node-parts.ts';
import { keyExpiryMsOfRecord } from '../store/expired-key-access-reporter.ts';
import { keyRangeOfBucket } from '@torc/storage/key';
import { RecordWalk } from '../store/record-walk.ts';

/** The size of a sample, including tombstones. Published in `docs/reference/limits.md`. */
const MAX_RECORDS = 16_384;
const MAX_BYTES: number = 16 * 1024 * 1024;

/** Each part costs a seek in every sorted run. */
const PARTS = { maxCount: 64, minEntries: 512 };

/** A database above either size is sampled again only after the interval, and the caller does not wait for it. */
const SMALL_RECORDS = 1024;
const SMALL_BYTES: number = 1024 * 1024;
const LARGE_INTERVAL_MS = 5000;

/** INFO must answer even if the disk is slow. It then shows the previous sample. */
const MAX_WAIT_MS = 1000;

/** Records between yields to the event loop. */
const PAUSE_EVERY = 512;

interface Counts {
  keys: number;
  expiring: number;
  expirySumMs: number;
}

/** The records that were read at the start of one part. */
interface Window extends Counts {
  records: number;
  isWhole: boolean;
}

interface Cost {
  records: number;
  bytes: number;
}

interface Sample extends Counts {
  readonly takenAtMs: number;
  /** The result of `writeMark` when the sample was begun. */
  readonly writes: number;
  readonly isLarge: boolean;
}

type CensusDeps = Pick<NodeParts, 'ports' | 'clock' | 'engine' | 'buckets'>;

export class ExpiringKeyCensus {
  readonly #deps: CensusDeps;
  readonly #whileOpen: (work: Promise<void>) => Promise<void>;
  readonly #samples = new Map<number, Sample>();
  readonly #running = new Map<number, Promise<void>>();

  constructor(deps: CensusDeps, whileOpen: (work: Promise<void>) => Promise<void>) {
    this.#deps = deps;
    this.#whileOpen = whileOpen;
  }

  /** Returns the result of the last `refresh`, scaled to the present number of keys. */
  of(db: number): { readonly expiring: number; readonly averageTtlMs: number } {
    const { clock, engine } = this.#deps;
    const sample = this.#samples.get(db);
    if (sample === undefined || sample.expiring === 0) return { expiring: 0, averageTtlMs: 0 };
    return {
      expiring: Math.round((engine.keyCount(db) * sample.expiring) / sample.keys),
      averageTtlMs: Math.max(0, Math.round(sample.expirySumMs / sample.expiring - clock.wallMs())),
    };
  }

  /** Renews the outdated samples. Returns a promise if the caller should wait for some of them. */
  refresh(): Promise<unknown> | undefined {
    const { buckets, engine, ports } = this.#deps;
    const awaited: Promise<void>[] = [];
    const mayHaveExpiries = engine.parts.expiries.isDue(Number.MAX_SAFE_INTEGER);
    for (const { db } of buckets) {
      const sample = this.#samples.get(db);
      if (!mayHaveExpiries || engine.keyCount(db) === 0) this.#samples.delete(db);
      else if (sample?.isLarge !== true) {
        if (sample?.writes !== writeMark(engine)) awaited.push(this.#renew(db));
      } else if (ports.clock.monotonicMs() - sample.takenAtMs >= LARGE_INTERVAL_MS) {
        void runInBackground(ports.clock, this.#renew(db));
      }
    }
    if (awaited.length === 0) return undefined;
    let timer: Timer | undefined;
    const timeout = new Promise<void>((resolve) => (timer = ports.clock.setTimer(MAX_WAIT_MS, resolve)));
    return Promise.race([Promise.all(awaited), timeout]).finally(() => timer?.cancel());
  }

  /** Concurrent callers share one walk. */
  #renew(db: number): Promise<void> {
    return this.#running.getOrInsertComputed(db, () =>
      this.#whileOpen(this.#sample(db).finally(() => this.#running.delete(db))),
    );
  }

  async #sample(db: number): Promise<void> {
    const { engine, ports } = this.#deps;
    const begun = { takenAtMs: ports.clock.monotonicMs(), writes: writeMark(engine) };
    const [keyCount, ranges] = [engine.keyCount(db), splitBucket(engine.parts, keyRangeOfBucket(db), PARTS)];
    // An exact snapshot would first sync the commit log, and block the node for as long as a slow disk takes.
    const snapshot = engine.snapshots.takeUncommitted();
    const spent = { records: 0, bytes: 0 };
    const windows: Window[] = [];
    try {
      for (const [at, range] of ranges.entries()) {
        const partsLeft = ranges.length - at;
        const records = (MAX_RECORDS - spent.records) / partsLeft;
        const limit = { records, bytes: (MAX_BYTES - spent.bytes) / partsLeft };
        windows.push(await this.#read(new RecordWalk(engine, snapshot, range), limit, spent));
      }
    } finally {
      snapshot.close();
    }
    const isLarge = spent.records > SMALL_RECORDS || spent.bytes > SMALL_BYTES;
    this.#samples.set(db, { ...begun, isLarge, ...extrapolate(windows, keyCount) });
  }

  /** Reads the start of one part, up to `limit`, and adds the cost to `spent`. */
  async #read(walk: RecordWalk, limit: Cost, spent: Cost): Promise<Window> {
    const window: Window = { records: 0, isWhole: false, keys: 0, expiring: 0, expirySumMs: 0 };
    const endBytes = spent.bytes + limit.bytes;
    try {
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        if (window.records > 0 && (window.records >= limit.records || spent.bytes >= endBytes)) return window;
        count(window, walk);
        spent.records += 1;
        spent.bytes += walk.cursor.recordEnd - walk.recordStart;
        if (spent.records % PAUSE_EVERY === 0) await this.#deps.engine.pause();
      }
      window.isWhole = true;
    } catch (error) {
      // The records before an unreadable block are still a sample.
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    }
    return window;
  }
}

/** Adds up the windows. The keys that were not read are assumed to resemble the start of their parts. */
function extrapolate(windows: readonly Window[], keyCount: number): Counts {
  const partial = windows.filter(({ isWhole, keys }) => !isWhole && keys > 0);
  const unreadCount = Math.max(
    0,
    windows.reduce((rest, { keys }) => rest - keys, keyCount),
  );
  const liveShares = partial.reduce((sum, { keys, records }) => sum + keys / records, 0);
  const total = (field: keyof Counts): number =>
    windows.reduce((sum, window) => sum + window[field], 0) +
    partial.reduce((sum, window) => sum + (unreadCount * window[field]) / window.records / liveShares, 0);
  return { keys: total('keys'), expiring: total('expiring'), expirySumMs: total('expirySumMs') };
}

/** A number that rises with every write. The batch covers a follower's overwrites, which are not counted as records. */
function writeMark({ openBatch, publishedRecords }: CensusDeps['engine']): number {
  return openBatch + publishedRecords;
}

function count(window: Window, { recordBytes, recordStart }: RecordWalk): void {
  window.records += 1;
  if (winningSiblingIsTombstone(recordBytes, recordStart)) return;
  const expiresAtMs = keyExpiryMsOfRecord(recordBytes, recordStart);
  window.keys += 1;
  window.expiring += Number(expiresAtMs !== 0);
  window.expirySumMs += expiresAtMs;
}
