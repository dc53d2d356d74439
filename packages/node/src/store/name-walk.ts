/**
 * Visits a database's live keys in name order (`docs/internals/key-index.md`), yielding to the event loop periodically.
 * Keys of more than one position need the database's index, for which a walk can wait. While its files cannot be
 * written, such a walk waits for a window instead.
 */
import { type EagerSteps, waitFor } from '@torc/base/eager';
import { DamageError } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import { siblingCount, winningSiblingIsTombstone, winningSiblingType } from '@torc/base/record/encoded-record';
import { type ValueType, visibleTypeOf } from '@torc/base/record/value-type';
import { CURSOR_AT_END, CURSOR_NEEDS_DISK_READ } from '@torc/storage/cursor';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { NameCursor } from '@torc/storage/key-index/name-cursor';
import {
  namedKeysOf,
  type NameRange,
  nameRangeAfter,
  type NameScope,
  solePositionOf,
} from '@torc/storage/key-index/name-range';
import type { NameWindow } from '@torc/storage/key-index/name-window';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { successorKey } from '@torc/storage/sstable/separators';
import { sleep } from '../time/sleep.ts';
import type { KeyLocks } from './key-locks.ts';
import { RecordWalk } from './record-walk.ts';

/** A page ends after this many entries, live or not, or after this many bytes of keys. */
export const NAME_PAGE_ENTRIES = 16_384;
export const NAME_PAGE_BYTES: number = 1024 * 1024;

/** The work between yields to the event loop, in entries. A name counts as another for each `ENTRY_BYTES`. */
const PAUSE_EVERY = 512;
const ENTRY_BYTES = 256;

/** `onExpired` may read the disk, so each call counts as this many entries towards the end of a page. */
const EXPIRY_ENTRIES = 16;

const INDEX_POLL_MS = 10;

export interface NameWalkHost {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly keyLocks: Pick<KeyLocks, 'barrierOf'>;
  /** The time by which values expire. */
  wallMs(): number;
  /** Whether the version in a record's header is neither deleted nor expired. */
  isWinnerLive(header: Uint8Array, wallMs: number): boolean;
  isLive(walk: RecordWalk, wallMs: number): boolean;
  /** Throws if the node is stopping. */
  requireRunning(): void;
}

export interface NameWalkOptions extends NameScope {
  readonly range: NameRange;
  readonly type?: ValueType | undefined;
  /** If set, the walk starts the index if it needs one, and waits for it this long. */
  readonly indexWaitMs?: number | undefined;
  /** The walk ends after this many entries, live or not. */
  readonly maxEntries: number;
  /** Whether the walk fails if it loses a name file, instead of continuing in a new snapshot. */
  readonly needsOneSnapshot?: boolean;
  /** Called in the turn of each snapshot. The walk fails unless it returns true. */
  readonly mayRead?: () => boolean;
  /** The key is valid until the promise resolves. */
  readonly onExpired?: ((key: EngineKey) => Promise<void>) | undefined;
}

/** Receives a copy of each key, and returns true to end the walk. A promise pauses the walk. */
export type NameVisitor = (name: Uint8Array) => boolean | Promise<boolean>;

export interface NameWalkEnd {
  /** The last name that was examined, which need not exist. It is undefined if the range has no further names. */
  readonly last: Uint8Array | undefined;
}

export interface NameWalkFailure {
  /** `refused` means that `mayRead` returned false. */
  readonly failure: 'no-index' | 'building' | 'refused';
  readonly text: string;
}

export interface NamePage extends NameWalkEnd {
  readonly keys: readonly Uint8Array[];
}

/** Returns a visitor that adds one page of keys to `keys`. */
export function namePageCollector(keys: Uint8Array[], maxKeys: number): NameVisitor {
  let bytes = 0;
  return (name) => keys.push(name) >= maxKeys || (bytes += name.length) >= NAME_PAGE_BYTES;
}

/** Throws a `DamageError` if a table cannot be read. An unreadable name file is replaced, and the walk continues. */
export function* walkNames(
  host: NameWalkHost,
  options: NameWalkOptions,
  visit: NameVisitor,
): EagerSteps<NameWalkEnd | NameWalkFailure> {
  const { clock, engine, keyLocks } = host;
  const { db, indexWaitMs } = options;
  const untilMs = clock.monotonicMs() + (indexWaitMs ?? 0);
  let visited: Uint8Array | undefined;
  let last: Uint8Array | undefined;
  const endsAt = (name: Uint8Array, isEnd: boolean): boolean => {
    if (isEnd) last = name;
    return isEnd;
  };
  const visitOnce: NameVisitor = (name) => {
    visited = name;
    const verdict = visit(name);
    return typeof verdict === 'boolean' ? endsAt(name, verdict) : verdict.then((isEnd) => endsAt(name, isEnd));
  };
  if (indexWaitMs !== undefined && solePositionOf(options) === undefined) engine.parts.keyIndex.start(db);
  for (;;) {
    for (let flush; (flush = keyLocks.barrierOf(db)) !== undefined;) yield flush.waited;
    host.requireRunning();
    const rest = visited === undefined ? options : { ...options, range: nameRangeAfter(options.range, visited) };
    const { failure, window } = sourceOfNames(host, rest);
    const end = failure === undefined ? yield* walkSnapshot(host, rest, window, visitOnce) : undefined;
    if (end !== undefined || last !== undefined) return end ?? { last };
    if (failure !== undefined && (failure.failure !== 'building' || clock.monotonicMs() >= untilMs)) return failure;
    if (options.needsOneSnapshot === true) return { failure: 'no-index', text: 'a file of the key index was lost' };
    yield sleep(clock, INDEX_POLL_MS);
  }
}

/** The result is empty if the tables or the index suffice. */
function sourceOfNames(
  { engine }: NameWalkHost,
  options: NameWalkOptions,
): { readonly failure?: NameWalkFailure; readonly window?: NameWindow } {
  const { keyIndex } = engine.parts;
  const { db, range } = options;
  const mayWait = options.indexWaitMs !== undefined;
  try {
    if (solePositionOf(options) !== undefined || keyIndex.isComplete(options)) return {};
  } catch (error) {
    if (mayWait || !(error instanceof DamageError)) throw error;
  }
  const status = mayWait ? keyIndex.status().find((one) => one.db === db) : undefined;
  if (status === undefined) {
    const why = keyIndex.isAllowed ? 'without a complete key index' : 'while the key index is set to none';
    return {
      failure: { failure: 'no-index', text: `listing in order is not supported ${why}: scan, or use a hash tag` },
    };
  }
  const isStuck = status.state === 'disk-full' || status.error !== undefined;
  const window = isStuck ? keyIndex.windows.open(engine, options, range) : undefined;
  if (window?.isFilling === false) return { window };
  const percent = Math.floor(100 * (isStuck ? (window?.progress ?? 0) : status.progress));
  return {
    failure: { failure: 'building', text: `the key index of database ${db} is being built (${percent} %): try again` },
  };
}

/** Returns `undefined` if a name file was lost. The snapshot is taken before the first wait. */
function* walkSnapshot(
  host: NameWalkHost,
  options: NameWalkOptions,
  window: NameWindow | undefined,
  visit: NameVisitor,
): EagerSteps<NameWalkEnd | NameWalkFailure | undefined> {
  const { range } = options;
  const snapshot = host.engine.snapshots.takeForListing(range.isReverse, namedKeysOf(options));
  const cursor = NameCursor.open(host.engine.parts, snapshot, options, range, window);
  try {
    if (options.mayRead?.() === false) return { failure: 'refused', text: 'this node cannot serve the partition' };
    return cursor && (yield* walkCursor(host, { snapshot, cursor }, options, visit));
  } catch (error) {
    if (cursor?.discardUnreadableFile(error) !== true) throw error;
    return undefined;
  } finally {
    cursor?.close();
    snapshot.close();
  }
}

function* walkCursor(
  host: NameWalkHost,
  { snapshot, cursor }: { readonly snapshot: Snapshot; readonly cursor: NameCursor },
  { type, maxEntries, onExpired }: NameWalkOptions,
  visit: NameVisitor,
): EagerSteps<NameWalkEnd> {
  const { key, header } = cursor;
  const wallMs = host.wallMs();
  let last: Uint8Array | undefined;
  for (let nameBytes = 0, pausedAt = 0, expired = 0; ;) {
    const code = cursor.next();
    if (code === CURSOR_NEEDS_DISK_READ) {
      yield host.engine.provide(cursor);
      host.requireRunning();
      continue;
    }
    // One more step than needed saves most listings an empty last page.
    if (code === CURSOR_AT_END || last !== undefined)
      return { last: code === CURSOR_AT_END ? cursor.resumeAfter : last };
    let isFull = cursor.entries + expired * EXPIRY_ENTRIES >= maxEntries;
    if (type === undefined || type === visibleTypeOf(winningSiblingType(header, 0))) {
      const isLive =
        host.isWinnerLive(header, wallMs) ||
        (siblingCount(header, 0) > 1 && (yield* waitFor(hasLiveSibling(host, snapshot, key, wallMs))));
      if (isLive) {
        const verdict = visit(key.bytes.slice(key.start, key.end));
        isFull = (typeof verdict === 'boolean' ? verdict : yield* waitFor(verdict)) || isFull;
      } else if (onExpired !== undefined && !winningSiblingIsTombstone(header, 0)) {
        expired += 1;
        yield onExpired(key);
      }
    }
    if (isFull) last = key.bytes.slice(key.start, key.end);
    nameBytes += key.end;
    const work = cursor.entries + expired * EXPIRY_ENTRIES + nameBytes / ENTRY_BYTES;
    if (work - pausedAt < PAUSE_EVERY) continue;
    pausedAt = work;
    yield host.engine.pause();
    host.requireRunning();
  }
}

async function hasLiveSibling(
  host: NameWalkHost,
  snapshot: Snapshot,
  key: EngineKey,
  wallMs: number,
): Promise<boolean> {
  const from = key.bytes.slice(0, key.end);
  const walk = new RecordWalk(
    host.engine,
    snapshot,
    { from, to: successorKey(from) },
    host.engine.parts.blocks.keysOnly,
  );
  return (await walk.begin()) && host.isLive(walk, wallMs);
}
