/**
 * Turns a change feed into pages from which a reader can keep a copy (`docs/internals/change-feed.md`).
 *
 * 1. A listing begins after its cursor was taken, so the feed names every key that changes during it.
 * 2. A page has a cursor only if it and the earlier pages have every change up to there.
 * 3. A listing may name a key after its deletion, so the deletes that are read during a listing follow it.
 * 4. A read waits only if the last page was current, because the reader would not learn that it has caught up.
 */
import { bytesToMapKey } from './bytes.ts';
import { isTransient, TorcError } from './errors.ts';

/** A change of a key. A listed key counts as written. */
export interface KeyChange<Key = Uint8Array> {
  readonly event: 'write' | 'delete' | 'expiry';
  readonly key: Key;
}

/** One step of `changes`. Apply it, and then save its cursor. */
export interface ChangePage<Change> {
  /** This page begins a listing of all keys. A copy must drop the keys that the listing lacks, or start empty. */
  readonly beginsListing: boolean;
  /** A key may appear although its value has not changed. A long listing also has the changes made meanwhile. */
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
  /** Resolves to `undefined`, or rejects with `resync`, if the feed cannot name the changed keys. */
  read(cursor: string, mayWait: boolean): Promise<FeedReply | undefined>;
  /** Whether `read` can wait for a change. Otherwise the feed is polled. */
  canWait?(): boolean;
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
/** A listing reads the feed this often, so that its cursor stays within the retention, which is at least 1 s. */
const CATCH_UP_MS = 500;
/** With this many deletes held back, a listing stops reading the feed. */
const MAX_HELD_DELETES = 100_000;
const DELETES_PER_PAGE = 1000;
const MAX_OVERTAKEN_LISTINGS = 3;

/** The other causes of `resync` do not depend on the reader's speed. */
const OVERTAKEN = 'the feed no longer has the changes';

const PLAIN = { beginsListing: false, endsListing: false, isCurrent: false };

type Pages<Change, Result> = AsyncGenerator<ChangePage<Change>, Result, undefined>;

export async function* followFeed<Change>(source: FeedSource<Change>, saved: string | undefined): Pages<Change, void> {
  const refusal = saved === undefined ? undefined : yield* changesAfter(source, saved);
  if (refusal !== undefined) source.onRetry?.(refusal);
  for (let overtaken = 0; ;) {
    const listed = yield* listing(source);
    const failure = typeof listed === 'string' ? yield* changesAfter(source, listed) : listed;
    if (failure === undefined) overtaken = 0;
    else if (failure.message.includes(OVERTAKEN) && (overtaken += 1) === MAX_OVERTAKEN_LISTINGS) {
      const text = `the keys were listed ${overtaken} times, but ${OVERTAKEN} made meanwhile`;
      throw new TorcError('resync', `${text}: read faster, or raise --keep of torc db feed`, { cause: failure });
    } else source.onRetry?.(failure);
    if (failure !== undefined && failure.code !== 'resync') await source.pause(RETRY_MS);
  }
}

/** Returns the cursor from which to continue, or the reason to list again. */
async function* listing<Change>(source: FeedSource<Change>): Pages<Change, string | TorcError> {
  let cursor = await untilDone(source, () => source.takeCursor());
  let dueMs = source.monotonicMs() + CATCH_UP_MS;
  let beginsListing = true;
  const deletes = new Map<string, KeyChange>();
  const pageOf = (changes: Change[]): ChangePage<Change> => {
    const page = { ...PLAIN, beginsListing, changes, cursor: undefined };
    beginsListing = false;
    return page;
  };
  async function* catchUp(): Pages<Change, TorcError | undefined> {
    // The listing must advance even if the writers are faster than this reader.
    const endMs = source.monotonicMs() + CATCH_UP_MS;
    while (source.monotonicMs() >= dueMs && source.monotonicMs() <= endMs && deletes.size < MAX_HELD_DELETES) {
      const reply = await readAfter(source, cursor, false);
      if (reply instanceof TorcError) return reply;
      const newest = newestOfEachKey(reply.changes);
      for (const change of newest) {
        if (change.event === 'write') deletes.delete(bytesToMapKey(change.key));
        else deletes.set(bytesToMapKey(change.key), { ...change, key: Uint8Array.from(change.key) });
      }
      const writes = newest.filter(({ event }) => event === 'write');
      for await (const { changes } of fetchAll(source, writes)) yield pageOf(changes);
      if (reply.isCurrent || reply.cursor === cursor) dueMs = source.monotonicMs() + CATCH_UP_MS;
      ({ cursor } = reply);
    }
    return undefined;
  }
  let failure: TorcError | undefined;
  for await (const keys of untilFailure(source.list(), (error) => (failure = error))) {
    const listed = keys.map((key) => ({ event: 'write', key }) as const);
    for await (const { changes, isLast } of fetchAll(source, listed)) {
      yield pageOf(changes);
      if (!isLast && (failure = yield* catchUp())) return failure;
    }
    if ((failure = yield* catchUp())) return failure;
  }
  if (failure !== undefined) return failure;
  for (const held = [...deletes.values()]; held.length > 0;)
    for await (const { changes } of fetchAll(source, held.splice(0, DELETES_PER_PAGE))) yield pageOf(changes);
  yield { ...pageOf([]), endsListing: true, cursor };
  return cursor;
}

/** Returns when the keys must be listed again: with the reason if no page was current. */
async function* changesAfter<Change>(source: FeedSource<Change>, first: string): Pages<Change, TorcError | undefined> {
  let shown = { cursor: first, isCurrent: false, atMs: source.monotonicMs() };
  for (let [cursor, wasCurrent] = [first, false]; ;) {
    const after = cursor;
    const reply = await readAfter(source, after, shown.isCurrent);
    if (reply instanceof TorcError) return wasCurrent ? undefined : reply;
    const readMs = source.monotonicMs();
    const { isCurrent } = reply;
    ({ cursor } = reply);
    wasCurrent ||= isCurrent;
    for await (const { changes, isLast } of fetchAll(source, newestOfEachKey(reply.changes)))
      yield isLast ? { ...PLAIN, changes, isCurrent, cursor } : { ...PLAIN, changes, cursor: after };
    const isDue = (isCurrent && !shown.isCurrent) || (cursor !== shown.cursor && readMs >= shown.atMs + EMPTY_PAGE_MS);
    if (reply.changes.length === 0 && isDue) yield { ...PLAIN, changes: [], isCurrent, cursor };
    if (reply.changes.length > 0 || isDue) shown = { cursor, isCurrent, atMs: readMs };
    if (isCurrent && source.canWait?.() !== true)
      await source.pause(Math.max(0, readMs + POLL_MS - source.monotonicMs()));
  }
}

/** Large values make several pages of one reply. */
async function* fetchAll<Change>(
  source: FeedSource<Change>,
  all: readonly KeyChange[],
): AsyncGenerator<{ readonly changes: Change[]; readonly isLast: boolean }, void, undefined> {
  for (let left = all; left.length > 0;) {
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

/** A retry does not wait, so that a reader makes progress even if it cannot get a connection of its own. */
async function readAfter(
  source: FeedSource<unknown>,
  cursor: string,
  mayWait: boolean,
): Promise<FeedReply | TorcError> {
  return untilDone(source, async (isRetry) => {
    try {
      const reply = await source.read(cursor, mayWait && !isRetry);
      return reply ?? new TorcError('resync', 'the feed cannot name the changed keys, as after a large flush');
    } catch (error) {
      if (!(error instanceof TorcError && error.code === 'resync')) throw error;
      return error;
    }
  });
}

async function untilDone<T>(source: FeedSource<unknown>, attempt: (isRetry: boolean) => Promise<T>): Promise<T> {
  for (let isRetry = false; ; isRetry = true) {
    try {
      return await attempt(isRetry);
    } catch (error) {
      if (!isTransient(error)) throw error;
      source.onRetry?.(error);
    }
    await source.pause(RETRY_MS);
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
