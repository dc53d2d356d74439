/** Lists the keys of a database on a ring: page by page, or from one snapshot of a partition. */
import { asciiBytes } from '@torc/base/bytes';
import type { Level, RejectedOutcome, RingApi } from '@torc/control/ring-api';
import { firstCursorAtRingPosition } from '@torc/node/store/scan-cursor';
import { rejectedOutcome } from '@torc/ring/outcome';
import { runInBackground } from '@torc/storage/background-errors';
import type { KeyFilter } from '../acl/rights.ts';
import type { Call } from '../call.ts';
import { scanConsistencyLevelOf } from './levels.ts';
import type { RingAccess, RingPositionFilter } from '../ring-access.ts';
import { keyFilterForSlotsLedByThisNode } from './slots-scanned-by-this-node.ts';

export const MAX_RING_POSITION = 0xffff_ffff;

export interface KeyWalkScope {
  /** The range of ring positions, inclusive. Default: all. */
  readonly from?: number;
  readonly to?: number;
  /** Whether to visit the keys of the whole ring, even with `--key-scope node`. */
  readonly ignoresKeyScope?: boolean;
  /** See `KeyWalkOptions.namePrefix`. */
  readonly namePrefix?: Uint8Array;
}

/** Receives the keys of a listing. */
export interface KeyCollector {
  /** Returns true to stop. A key's bytes are valid only during the call. */
  readonly add: KeyFilter;
  /** Discards the keys so far, because the listing starts again. */
  readonly reset: () => void;
}

export interface CollectionScope extends KeyWalkScope {
  /** A ring may omit the keys that do not match this glob pattern. */
  readonly pattern?: Uint8Array;
}

const ANY_KEY = asciiBytes('*');

export function isInOnePartition(
  { leaders }: RingAccess,
  db: number,
  { from = 0, to = MAX_RING_POSITION }: KeyWalkScope,
): boolean {
  return leaders.partitionAt(db, from) === leaders.partitionAt(db, to);
}

/**
 * Lists one snapshot of a partition. After a rejection as `unsupported`, the caller must start again in another way.
 */
export async function collectRingSnapshot(
  call: Call,
  ringHost: RingAccess,
  scope: CollectionScope & { readonly inNameOrder?: boolean },
  collector: KeyCollector,
): Promise<RejectedOutcome | undefined> {
  const { db, node } = call;
  const { ring } = ringHost;
  const { clock } = call.server;
  const { from = 0, to = MAX_RING_POSITION, pattern = ANY_KEY, inNameOrder = false } = scope;
  const fitsMessage = pattern.length <= node.limits.keyBytes;
  const request = {
    bucket: db,
    from,
    to,
    level: scanConsistencyLevelOf(call),
    isWanted: scope.ignoresKeyScope === true ? undefined : keyFilterForSlotsLedByThisNode(ringHost, db),
    pattern: fitsMessage ? pattern : ANY_KEY,
    inNameOrder: fitsMessage && inNameOrder,
  };
  const endMs = ring.monotonicMs() + MAX_WALK_MS;
  let token = 0;
  try {
    do {
      const page =
        interruptionOfWalk(call, ring, endMs) ?? (await ring.snapshotPage({ ...request, token, closes: false }));
      if ('outcome' in page) return page;
      token = page.next;
      if (page.isFirst) collector.reset();
      if (page.keys.some((key) => collector.add(key, 0, key.length))) break;
    } while (token !== 0);
    return undefined;
  } finally {
    // The source would otherwise keep the snapshot until it has been idle for some time.
    if (token !== 0) void runInBackground(clock, ring.snapshotPage({ ...request, token, closes: true }));
  }
}

export const PAGE_KEYS = 1024;

/** The time limit for one command's iteration over the keys. Published in `docs/reference/limits.md`. */
export const MAX_WALK_MS = 60_000;

const TOO_LONG = rejectedOutcome('timed-out', `too many keys to scan within ${MAX_WALK_MS / 1000} s: use SCAN`);
const ENDED = rejectedOutcome('stopped', 'the connection is closing or the node is stopping');

/** Returns the reason why a walk over a ring's keys must not read another page, if there is one. */
export function interruptionOfWalk({ session }: Call, ring: RingApi, endMs: number): RejectedOutcome | undefined {
  if (session.closing) return ENDED;
  return ring.monotonicMs() >= endMs ? TOO_LONG : undefined;
}

export interface RingScanOptions {
  readonly db: number;
  readonly level: Level;
  /** The level at which the keys will be deleted, if the scan is for a flush. */
  readonly writeLevel?: Level;
  /** The range of ring positions, inclusive. Default: all. */
  readonly from?: number;
  readonly to?: number;
  /** Selects the positions to scan. Default: all. */
  readonly isWanted?: RingPositionFilter | undefined;
  /** Receives each page in order, and returns true to stop. */
  readonly take: (keys: readonly Uint8Array[]) => boolean | Promise<boolean>;
}

/**
 * Reads a ring's keys page by page. Stops early if the connection closes. Resolves with the error if the scan fails.
 */
export async function scanRingKeys(
  call: Call,
  ring: RingApi,
  { db, level, writeLevel, from = 0, to, isWanted, take }: RingScanOptions,
): Promise<RejectedOutcome | undefined> {
  const endMs = ring.monotonicMs() + MAX_WALK_MS;
  let cursor = firstCursorAtRingPosition(from);
  do {
    const page =
      interruptionOfWalk(call, ring, endMs) ??
      (await ring.scan({ bucket: db, cursor, to, count: PAGE_KEYS, level, writeLevel, isWanted }));
    if (page.outcome === 'rejected') return page;
    if (await take(page.keys)) return undefined;
    // Further pages would each wait for the same partition until their deadline, and advance only a little.
    if (page.failure?.code === 'unavailable') return page.failure;
    cursor = page.cursor;
  } while (cursor !== 0);
  return undefined;
}
