/** Reads keys in name order, on a standalone node and on a ring (`docs/internals/key-index.md`). */
import { type EagerSteps, runEagerly, waitFor } from '@torc/base/eager';
import { Glob } from '@torc/base/glob';
import type { ValueType } from '@torc/base/record/value-type';
import { NAME_PAGE_ENTRIES, type NamePage, namePageCollector, type NameWalkFailure } from '@torc/node/store/name-walk';
import { type NameRange, nameRangeAfter, nameRangeOfPrefix } from '@torc/storage/key-index/name-range';
import type { Call } from '../call.ts';
import { type RejectedOutcome, rejectedOutcome } from '../ring-access.ts';
import { scanConsistencyLevelOf } from '../routing/levels.ts';
import {
  collectRingSnapshot,
  interruptionOfWalk,
  isInOnePartition,
  type KeyCollector,
  MAX_WALK_MS,
  PAGE_KEYS,
} from '../routing/ring-listing.ts';
import { keyFilterForSlotsLedByThisNode } from '../routing/slots-scanned-by-this-node.ts';
import { positionsOfPrefix } from './pattern-positions.ts';

/** SCAN reads a prefix in name order only if it has at most this many pages, keys and bytes. */
const WHOLE_PREFIX = { pages: 8, keys: 10_000, bytes: 1024 * 1024 };

const REJECTION_CODES: Readonly<Record<NameWalkFailure['failure'], RejectedOutcome['code']>> = {
  'no-index': 'unsupported',
  building: 'unavailable',
  refused: 'unavailable',
};

export interface PrefixListing {
  readonly prefix: Uint8Array;
  readonly type?: ValueType | undefined;
  /** Selects the positions that a ring lists. Default: all. */
  readonly isWanted?: ((position: number) => boolean) | undefined;
}

export interface NamePageOptions extends PrefixListing {
  /** It must lie within the prefix. */
  readonly range: NameRange;
  readonly count: number;
  /** If set, the page starts a missing index, and waits for it. Otherwise it is rejected as `unsupported`. */
  readonly indexWaitMs?: number;
}

export function* readNamePage(call: Call, options: NamePageOptions): EagerSteps<NamePage | RejectedOutcome> {
  const { db, node, ringHost } = call;
  const { prefix, range, count, type, isWanted } = options;
  // The live page is read-only, so it must not start an index on a member that has none.
  const indexWaitMs = call.session.isLivePage ? undefined : options.indexWaitMs;
  const positions = positionsOfPrefix(prefix);
  if (ringHost !== undefined) {
    const level = scanConsistencyLevelOf(call);
    return yield* waitFor(
      ringHost.ring.names({ bucket: db, ...positions, level, range, count, type, isWanted, indexWaitMs }),
    );
  }
  const keys: Uint8Array[] = [];
  const walk = { db, positions: [positions], range, type, indexWaitMs, maxEntries: NAME_PAGE_ENTRIES };
  const end = yield* waitFor(node.names(walk, namePageCollector(keys, count)));
  return 'failure' in end ? rejectedOutcome(REJECTION_CODES[end.failure], end.text) : { keys, last: end.last };
}

/**
 * Whether KEYS and SCAN should try name order for a prefix. They start no index. A standalone node already scans a hash
 * tag in that order.
 */
export function prefersNameOrder({ db, node, ringHost, session }: Call, prefix: Uint8Array): boolean {
  if (prefix.length === 0 || prefix.length > node.limits.keyBytes) return false;
  const { from, to } = positionsOfPrefix(prefix);
  if (from === to) return ringHost !== undefined;
  if (node.engine.parts.keyIndex.has(db)) return true;
  if (!session.isLivePage) node.unindexedScans.note(db);
  return false;
}

/**
 * Lists the keys that begin with a pattern's literal prefix. They come from one snapshot, unless they are in several
 * partitions. After a rejection as `unsupported`, the caller must start again with a scan.
 */
export async function collectKeysOfPrefix(
  call: Call,
  pattern: Uint8Array,
  collector: KeyCollector,
): Promise<RejectedOutcome | undefined> {
  const { db, node, ringHost } = call;
  const prefix = new Glob(pattern).literalPrefix();
  const positions = positionsOfPrefix(prefix);
  const visit = (key: Uint8Array): boolean => collector.add(key, 0, key.length);
  let range = nameRangeOfPrefix(prefix);
  if (ringHost === undefined) {
    const walk = { db, positions: [positions], range, maxEntries: Infinity, needsOneSnapshot: true };
    const end = await node.names(walk, visit);
    return 'failure' in end ? rejectedOutcome(REJECTION_CODES[end.failure], end.text) : undefined;
  }
  if (isInOnePartition(ringHost, db, positions))
    return collectRingSnapshot(call, ringHost, { ...positions, pattern, inNameOrder: true }, collector);
  const isWanted = keyFilterForSlotsLedByThisNode(ringHost, db);
  for (const endMs = ringHost.ring.monotonicMs() + MAX_WALK_MS; ;) {
    const page =
      interruptionOfWalk(call, ringHost.ring, endMs) ??
      (await runEagerly(readNamePage(call, { prefix, isWanted, range, count: 4 * PAGE_KEYS })));
    if ('outcome' in page) return page;
    if (page.keys.some(visit) || page.last === undefined) return undefined;
    range = nameRangeAfter(range, page.last);
  }
}

/** Resolves to all keys of a prefix, or to `undefined` if they are more than `maxKeys`, or need a scan. */
export async function readWholePrefix(
  call: Call,
  listing: PrefixListing,
  maxKeys: number,
): Promise<readonly Uint8Array[] | RejectedOutcome | undefined> {
  let range = nameRangeOfPrefix(listing.prefix);
  let keys: readonly Uint8Array[] = [];
  const limit = Math.min(maxKeys, WHOLE_PREFIX.keys);
  for (let pages = 0, bytes = 0; pages < WHOLE_PREFIX.pages && keys.length < limit; pages += 1) {
    const page = await runEagerly(readNamePage(call, { ...listing, range, count: limit - keys.length }));
    // A page needs all partitions, whereas a scan advances up to the first one that is unavailable.
    if ('outcome' in page) return page.code === 'unsupported' || page.code === 'unavailable' ? undefined : page;
    keys = keys.concat(page.keys);
    for (const key of page.keys) bytes += key.length;
    if (bytes > WHOLE_PREFIX.bytes) return undefined;
    if (page.last === undefined) return keys;
    range = nameRangeAfter(range, page.last);
  }
  return undefined;
}
