/** The cursor of a change feed, and how the leaders' shares make up a page (`docs/internals/change-feed.md`). */
import { assert } from '@torc/base/assert';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { readU32 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { CodecError } from '@torc/base/errors';
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import type { FeedPlace, FeedShare } from '@torc/wire/peer/feed-messages';
import { decodeChanges, type FeedChange } from './feed-records.ts';
import { addTotals, type FeedTotals, NO_FEED_TOTALS } from './feed-totals.ts';

const CRC_BYTES = 4;

/** Hashes of what selects the changes that a reader gets. 0 means that the cursor is not yet tied to one. */
export interface FeedScope {
  /** The prefix and the label. */
  readonly selection: number;
  /** The patterns of the keys that the user may read. */
  readonly rights: number;
}

export interface FeedCursor {
  readonly db: number;
  /** The sum of the ids of all heads. */
  readonly ids: number;
  /** In the order of their slot groups. Any other log is read from its start. */
  readonly places: readonly FeedPlace[];
  /** The sum of the places' checks, which are then 0. In version 1, each place has its own instead. */
  readonly checks?: number;
  /** Version 1 has none. */
  readonly scope?: FeedScope;
}

export interface FeedPage {
  readonly cursor: FeedCursor;
  /** Whether every log has been read to its end. */
  readonly isCurrent: boolean;
  readonly changes: readonly FeedChange[];
}

export function totalsOf(shares: readonly FeedShare[]): FeedTotals {
  return shares.reduce((sum, { totals }) => addTotals(sum, totals), NO_FEED_TOTALS);
}

/**
 * With a cursor, the shares of some leaders may be missing, whose logs then stay where they are. `ignoresIds` enables a
 * planted bug.
 */
export function pageOf(
  db: number,
  after: FeedCursor | undefined,
  shares: readonly FeedShare[],
  ignoresIds = false,
): FeedPage | 'off' | 'overtaken' | 'restarted' {
  const { ids, runningLogs } = totalsOf(shares);
  const logs = shares.reduce((sum, share) => sum + share.logs, 0);
  const isWhole = logs === SLOT_GROUP_COUNT;
  if (runningLogs < logs) return 'off';
  if (isWhole && ids !== (after?.ids ?? ids) && !ignoresIds) return 'restarted';
  if (shares.some(({ isOvertaken }) => isOvertaken)) return 'overtaken';
  const found = sumOf(shares.map(({ foundChecks = 0 }) => foundChecks));
  if (isWhole && found !== (after?.checks ?? found)) return 'restarted';
  const reached = shares.flatMap((share) => share.places);
  const all = [...(after?.places ?? []), ...reached];
  const places = [...new Map(all.map((place) => [place.group, place])).values()].sort((a, b) => a.group - b.group);
  const changes = shares.flatMap((share) => decodeChanges(share.changes));
  const firstAll = changes.findIndex(({ event }) => event === 'all');
  const cursor = { db, ids, ...after, places };
  return {
    // A wrong check in a partial page leaves a difference in the sum, which the next whole page finds.
    cursor: after?.checks === undefined ? cursor : withSummedChecks(cursor, after.checks - found),
    isCurrent: isWhole && shares.every(({ isCurrent }) => isCurrent),
    changes: changes.filter(({ event }, at) => event !== 'all' || at === firstAll),
  };
}

/** Returns the cursor in version 2, which members of release 0.6 cannot read. */
export function withScope(cursor: FeedCursor, scope: FeedScope): FeedCursor {
  return { ...withSummedChecks(cursor, cursor.checks ?? 0), scope };
}

function withSummedChecks(cursor: FeedCursor, others: number): FeedCursor {
  const checks = sumOf([others, ...cursor.places.map(({ check }) => check)]);
  return { ...cursor, checks, places: cursor.places.map((place) => ({ ...place, check: 0 })) };
}

function sumOf(checks: readonly number[]): number {
  return checks.reduce((sum, check) => (sum + check) >>> 0, 0);
}

export function encodeFeedCursor({ db, ids, places, checks = 0, scope }: FeedCursor): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(scope === undefined ? 1 : 2);
  writer.varint(db);
  for (const word of scope === undefined ? [ids] : [ids, checks, scope.selection, scope.rights]) writer.u32(word);
  for (const [at, { group, number, check }] of places.entries()) {
    const step = group - (places[at - 1]?.group ?? -1);
    assert(step > 0, 'a cursor has its logs in order, and each once');
    if (scope !== undefined && step > 1) writer.u8(0);
    if (scope === undefined || step > 1) writer.varint(step);
    writer.varint(number);
    if (scope === undefined) writer.u32(check);
  }
  writer.u32(crc32c(writer.bytes, 0, writer.end) >>> 0);
  return writer.written;
}

/** Returns `undefined` if the bytes are no cursor. */
export function decodeFeedCursor(bytes: Uint8Array): FeedCursor | undefined {
  const end = bytes.length - CRC_BYTES;
  if (end <= 0 || readU32(bytes, end) !== crc32c(bytes, 0, end) >>> 0) return undefined;
  const reader: ByteReader = new ByteReader('cursor', bytes, 0, end);
  try {
    const [version, db, ids, places] = [reader.u8(), reader.varint(), reader.u32(), [] as FeedPlace[]];
    reader.require(version === 1 || version === 2, 'unknown version');
    const added = version === 2 && { checks: reader.u32(), scope: { selection: reader.u32(), rights: reader.u32() } };
    for (let group = -1; !reader.isDone;) {
      const step = version === 1 || reader.accept(0) ? reader.varint() : 1;
      group += step;
      reader.require(step > 0 && group < SLOT_GROUP_COUNT, 'the logs are out of order');
      places.push({ group, number: reader.varint(), check: version === 1 ? reader.u32() : 0 });
    }
    return { db, ids, places, ...added };
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return undefined;
  }
}
