/**
 * Follows the end of a database's change feed for all waiting readers of this node, with one wait and one read at a
 * time (`docs/internals/change-feed.md`). It keeps its last pages, from which those readers are answered.
 *
 * 1. The wait is armed before each read, so a change is either in that read or wakes the tail.
 * 2. The pages are contiguous, and have the changes of all keys.
 * 3. It also reads at intervals, which repairs a lost wake-up and keeps the readers' cursors within the retention.
 * 4. It closes after an interval without readers.
 */
import { assert } from '@torc/base/assert';
import { latin1Text } from '@torc/base/bytes';
import type { Timer } from '@torc/base/ports/clock';
import { runInBackground } from '@torc/storage/background-errors';
import { FeedCondition } from '../blocking/feed-condition.ts';
import type { ClientWait } from '../blocking/waits.ts';
import type { FeedDeps } from './feed-deps.ts';
import type { FeedCursor, FeedPage } from './feed-page.ts';
import { type FeedChange, hasPrefix } from './feed-records.ts';

/** The interval between reads is a quarter of the retention, up to this. */
const MAX_INTERVAL_MS = 5000;

/** The limit on the memory of the kept pages besides the newest, and estimates of what their objects take. */
const KEPT = { bytes: 4 * 1024 * 1024, pageBytes: 4096, changeBytes: 160 };

const READERS_PER_TURN = 64;

const STOPPED = { error: 'UNAVAILABLE the node is stopping: retry on another node, or later', isTransient: true };
const NO_MEMORY = { error: 'OVERLOADED too many clients are blocked on this node: retry later', isTransient: true };

export interface FeedFailure {
  /** The error reply. */
  readonly error: string;
  /** Whether the same cursor may succeed later. */
  readonly isTransient: boolean;
}

/** Without a cursor, it reads the present. The changes must own their bytes. */
export type ReadTail = (after?: FeedCursor) => Promise<(FeedPage & { readonly keepSeconds: number }) | FeedFailure>;

export interface TailReader {
  readonly prefix: Uint8Array;
  /** The tail moves it past pages without the prefix. */
  position: FeedPosition;
  /** Whether the reader wants to hear of the next page, whatever it has. */
  readonly awaitsPage: boolean;
  /** The reader must look at the pages after its position, or give up with the failure. */
  notify(failure?: FeedFailure): void;
}

export interface FeedPosition {
  readonly cursor: FeedCursor;
  /** Equal for the cursors of one position, whatever their version and scope. */
  readonly name: string;
}

export function positionOf(cursor: FeedCursor): FeedPosition {
  let [numbers, checks] = [0, cursor.checks ?? 0];
  for (const { number, check } of cursor.places) {
    numbers += number;
    checks = (checks + check) >>> 0;
  }
  return { cursor, name: `${cursor.ids} ${numbers} ${checks}` };
}

interface KeptPage {
  /** The name of the position before it. */
  readonly after: string;
  readonly changes: readonly FeedChange[];
  readonly sizeBytes: number;
}

export class FeedTail {
  /** The end of the last page. */
  position: FeedPosition | undefined;
  begunReads = 0;
  /** The last successful read: its number among the begun ones, and whether its page was current. */
  lastRead: { readonly number: number; readonly isCurrent: boolean } = { number: 0, isCurrent: false };
  readonly #deps: FeedDeps;
  readonly #db: number;
  readonly #read: ReadTail;
  readonly #onClosed: () => void;
  readonly #losesWakeUps: boolean;
  readonly #readers = new Set<TailReader>();
  /** A prefix outlasts its reader, which usually returns at once. */
  #prefixes = new Set<string>();
  /** `undefined` after the prefixes have changed. */
  #condition: FeedCondition | undefined;
  #wait: ClientWait | undefined;
  #pages: KeptPage[] = [];
  #isDue = true;
  #isReading = false;
  #wasUsed = false;
  #intervalMs = MAX_INTERVAL_MS;
  #timer: Timer | undefined;

  constructor(deps: FeedDeps, db: number, read: ReadTail, onClosed: () => void) {
    this.#deps = deps;
    this.#db = db;
    this.#read = read;
    this.#onClosed = onClosed;
    this.#losesWakeUps = deps.ports.probe.planted('feed-loses-wake-up');
  }

  add(reader: TailReader): void {
    const prefix = latin1Text(reader.prefix);
    this.#readers.add(reader);
    this.#wasUsed = true;
    if (!this.#prefixes.has(prefix)) this.#condition = undefined;
    this.#prefixes.add(prefix);
    if (this.#isDue || this.#condition === undefined) this.readSoon();
  }

  has(reader: TailReader): boolean {
    return this.#readers.has(reader);
  }

  remove(reader: TailReader): void {
    this.#readers.delete(reader);
  }

  /** Returns the changes for this prefix from `after` to the tail's position, or `undefined` if they are not kept. */
  changesAfter(after: FeedPosition, prefix: Uint8Array): FeedChange[] | undefined {
    if (after.name === this.position?.name) return [];
    const first = this.#pages.findLastIndex((page) => page.after === after.name);
    if (first === -1) return undefined;
    return this.#pages.slice(first).flatMap(({ changes }) => changes.filter((change) => concerns(change, prefix)));
  }

  /** Has a read begin after this call, as soon as there is a reader. */
  readSoon(): void {
    this.#isDue = true;
    if (!this.#isReading && this.#readers.size > 0) void runInBackground(this.#deps.ports.clock, this.#readWhileDue());
  }

  async #readWhileDue(): Promise<void> {
    this.#isReading = true;
    while (this.#isDue && this.#readers.size > 0) {
      const failure = this.#arm();
      this.#isDue = false;
      const number = (this.begunReads += 1);
      const { position } = this;
      const page = failure ?? (await this.#read(position?.cursor));
      assert(number === this.begunReads, 'a tail has one read at a time');
      assert(position === this.position, 'a page begins where the previous one ended');
      if ('error' in page) this.#fail(page);
      else {
        this.lastRead = { number, isCurrent: page.isCurrent };
        this.#isDue ||= !page.isCurrent;
        this.#setInterval(Math.min(MAX_INTERVAL_MS, page.keepSeconds * 250));
        await this.#deliver(page);
      }
    }
    this.#isReading = false;
    if (this.#timer === undefined) this.#tick();
  }

  #arm(): FeedFailure | undefined {
    const { waits } = this.#deps;
    if (waits.isStopped) return STOPPED;
    if (this.#condition === undefined) this.#endWait();
    const condition = (this.#condition ??= FeedCondition.of(this.#db, this.#prefixes));
    this.#wait ??= waits.open(condition.encode(), condition, {
      woken: () => (this.#isReading && this.#losesWakeUps ? undefined : this.readSoon()),
      stopped: () => this.#stop(),
    });
    if (this.#wait === undefined) return NO_MEMORY;
    waits.arm(this.#wait);
    return undefined;
  }

  async #deliver({ changes, cursor }: FeedPage): Promise<void> {
    const [before, position] = [this.position, positionOf(cursor)];
    if (before !== undefined && before.name !== position.name) this.#keep(before.name, changes);
    this.position = position;
    const wanted = changes.filter(({ event, key }) => event === 'all' || this.#condition?.covers(key) !== false);
    let notified = 0;
    for (const reader of Array.from(this.#readers)) {
      const isNext = reader.position.name === before?.name;
      if (isNext && !wanted.some((change) => concerns(change, reader.prefix))) reader.position = position;
      if (!reader.awaitsPage && reader.position.name === position.name) continue;
      reader.notify();
      if ((notified += 1) % READERS_PER_TURN === 0) await this.#deps.engine.pause();
    }
  }

  #keep(after: string, changes: readonly FeedChange[]): void {
    const sizeBytes = changes.reduce((sum, { key }) => sum + KEPT.changeBytes + key.length, KEPT.pageBytes);
    let keptBytes = 0;
    this.#pages.splice(0, this.#pages.findLastIndex((page) => (keptBytes += page.sizeBytes) > KEPT.bytes) + 1);
    this.#pages.push({ after, changes, sizeBytes });
  }

  /**
   * A lasting failure applies only to the readers whose positions are among the pages. The others read for themselves.
   */
  #fail(failure: FeedFailure): void {
    const names = new Set([this.position?.name, ...this.#pages.map(({ after }) => after)]);
    const readers = Array.from(this.#readers);
    this.#readers.clear();
    this.#isDue = true;
    if (!failure.isTransient) [this.position, this.#pages] = [undefined, []];
    for (const reader of readers)
      reader.notify(failure.isTransient || names.has(reader.position.name) ? failure : undefined);
  }

  #setInterval(intervalMs: number): void {
    if (intervalMs === this.#intervalMs) return;
    this.#intervalMs = intervalMs;
    this.#timer?.cancel();
    this.#tick();
  }

  #tick(): void {
    if (this.#deps.waits.isStopped) return;
    this.#timer = this.#deps.ports.clock.setTimer(this.#intervalMs, () => {
      if (!this.#wasUsed && !this.#isReading && this.#readers.size === 0) return this.#close();
      this.#wasUsed = false;
      if (this.#prefixes.size > 2 * this.#readers.size + 1) {
        this.#prefixes = new Set(Array.from(this.#readers, ({ prefix }) => latin1Text(prefix)));
        this.#condition = undefined;
      }
      this.#tick();
      this.readSoon();
    });
  }

  #stop(): void {
    this.#fail(STOPPED);
    this.#close();
  }

  #close(): void {
    this.#timer?.cancel();
    this.#endWait();
    this.#onClosed();
  }

  #endWait(): void {
    if (this.#wait !== undefined) this.#deps.waits.end(this.#wait);
    this.#wait = undefined;
  }
}

export function concerns({ event, key }: FeedChange, prefix: Uint8Array): boolean {
  return event === 'all' || hasPrefix(key, prefix);
}
