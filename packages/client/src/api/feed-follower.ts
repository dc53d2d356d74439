/**
 * Turns a change feed into pages from which a reader can keep a copy (`docs/internals/change-feed.md`).
 *
 * 1. A listing begins after its cursor was taken, so the feed names every key that changes during it.
 * 2. A page has a cursor only if it and the earlier pages have every change up to there.
 */
import { bytesToMapKey } from './bytes.ts';
import { isTransient, type TorcError } from './errors.ts';

/** A change of a key. A listed key counts as written. */
export interface KeyChange<Key = Uint8Array> {
  readonly event: 'write' | 'delete' | 'expiry';
  readonly key: Key;
}

/** One step of `changes`. Apply it, and then save its cursor. */
export interface ChangePage<Change> {
  /** This page begins a listing of all keys. A copy must drop the keys that the listing lacks, or start empty. */
  readonly beginsListing: boolean;
  /** A key may appear although its value has not changed. */
  readonly changes: Change[];
  readonly endsListing: boolean;
  /** Whether the reader now has every change that was acknowledged before this page was read. */
  readonly isCurrent: boolean;
  /** Resumes after this page. It is `undefined` until a listing has ended, which then starts again. */
  readonly cursor: string | undefined;
}

export interface FeedReply {
  readonly cursor: string;
  readonly isCurrent: boolean;
  readonly changes: readonly KeyChange[];
}

/** A transient `TorcError` from any method causes another attempt. */
export interface FeedSource<Change> {
  takeCursor(): Promise<string>;
  /** Resolves to `undefined` if the feed cannot name the changed keys. */
  read(cursor: string): Promise<FeedReply | undefined>;
  list(): AsyncIterable<readonly Uint8Array[]>;
  /** Converts the first `count` changes, of which there must be at least one. It may omit some. */
  fetch(changes: readonly KeyChange[]): Promise<{ readonly fetched: Change[]; readonly count: number }>;
  pause(ms: number): Promise<void>;
  monotonicMs(): number;
  readonly onRetry?: ((error: TorcError) => void) | undefined;
}

/** Published in `docs/reference/limits.md`. */
const POLL_MS = 100;
const RETRY_MS = 250;
/** Changes of other keys move the cursor too. A page without changes reports that at most this often. */
const EMPTY_PAGE_MS = 5000;

const PLAIN = { beginsListing: false, endsListing: false, isCurrent: false };

type Pages<Change, Result> = AsyncGenerator<ChangePage<Change>, Result, undefined>;

export async function* followFeed<Change>(source: FeedSource<Change>, saved: string | undefined): Pages<Change, void> {
  for (let cursor = saved; ; cursor = undefined) yield* changesAfter(source, cursor ?? (yield* listing(source)));
}

/** Returns the cursor from before the listing. */
async function* listing<Change>(source: FeedSource<Change>): Pages<Change, string> {
  for (; ; await source.pause(RETRY_MS)) {
    const cursor = await untilDone(source, () => source.takeCursor());
    let beginsListing = true;
    let failure: TorcError | undefined;
    for await (const keys of untilFailure(source.list(), (error) => (failure = error))) {
      const listed = keys.map((key) => ({ event: 'write', key }) as const);
      for await (const { changes } of fetchAll(source, listed)) {
        yield { ...PLAIN, beginsListing, changes, cursor: undefined };
        beginsListing = false;
      }
    }
    if (failure !== undefined) {
      source.onRetry?.(failure);
      continue;
    }
    yield { ...PLAIN, beginsListing, changes: [], endsListing: true, cursor };
    return cursor;
  }
}

/** Returns when the keys must be listed again. */
async function* changesAfter<Change>(source: FeedSource<Change>, first: string): Pages<Change, void> {
  let shown = { cursor: first, isCurrent: false, atMs: source.monotonicMs() };
  for (let cursor = first; ; ) {
    const after = cursor;
    const readMs = source.monotonicMs();
    const reply = await untilDone(source, () => source.read(after));
    if (reply === undefined) return;
    const { isCurrent } = reply;
    ({ cursor } = reply);
    for await (const { changes, isLast } of fetchAll(source, newestOfEachKey(reply.changes)))
      yield isLast ? { ...PLAIN, changes, isCurrent, cursor } : { ...PLAIN, changes, cursor: after };
    const isDue = (isCurrent && !shown.isCurrent) || (cursor !== shown.cursor && readMs >= shown.atMs + EMPTY_PAGE_MS);
    if (reply.changes.length === 0 && isDue) yield { ...PLAIN, changes: [], isCurrent, cursor };
    if (reply.changes.length > 0 || isDue) shown = { cursor, isCurrent, atMs: readMs };
    if (isCurrent) await source.pause(Math.max(0, readMs + POLL_MS - source.monotonicMs()));
  }
}

/** Large values make several pages of one reply. */
async function* fetchAll<Change>(
  source: FeedSource<Change>,
  all: readonly KeyChange[],
): AsyncGenerator<{ readonly changes: Change[]; readonly isLast: boolean }, void, undefined> {
  for (let left = all; left.length > 0; ) {
    const wanted = left;
    const { fetched, count } = await untilDone(source, () => source.fetch(wanted));
    left = left.slice(count);
    yield { changes: fetched, isLast: left.length === 0 };
  }
}

/** Keeps each key's last change, in its place. */
function newestOfEachKey(changes: readonly KeyChange[]): KeyChange[] {
  const newest = new Map<string, KeyChange>();
  for (const change of changes) {
    const name = bytesToMapKey(change.key);
    newest.delete(name);
    newest.set(name, change);
  }
  return [...newest.values()];
}

async function untilDone<T>(source: FeedSource<unknown>, attempt: () => Promise<T>): Promise<T> {
  for (; ; await source.pause(RETRY_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error)) throw error;
      source.onRetry?.(error);
    }
  }
}

async function* untilFailure<T>(items: AsyncIterable<T>, onFailure: (error: TorcError) => void): AsyncGenerator<T> {
  try {
    yield* items;
  } catch (error) {
    if (!isTransient(error)) throw error;
    onFailure(error);
  }
}
