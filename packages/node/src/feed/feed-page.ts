/** The cursor of a change feed, and how the leaders' shares make up a page (`docs/internals/change-feed.md`). */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { readU32 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { CodecError } from '@torc/base/errors';
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import type { FeedPlace, FeedShare } from '@torc/wire/peer/feed-messages';
import { decodeChanges, type FeedChange } from './feed-records.ts';
import { addTotals, type FeedTotals, NO_FEED_TOTALS } from './feed-totals.ts';

const CURSOR_VERSION = 1;
const CRC_BYTES = 4;

export interface FeedCursor {
  readonly db: number;
  /** The sum of the ids of all heads. */
  readonly ids: number;
  /** In the order of their slot groups. Any other log is read from its start. */
  readonly places: readonly FeedPlace[];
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
  const all = [...(after?.places ?? []), ...shares.flatMap((share) => share.places)];
  const places = [...new Map(all.map((place) => [place.group, place])).values()].sort((a, b) => a.group - b.group);
  const changes = shares.flatMap((share) => decodeChanges(share.changes));
  const firstAll = changes.findIndex(({ event }) => event === 'all');
  return {
    cursor: { db, ids: after?.ids ?? ids, places },
    isCurrent: isWhole && shares.every(({ isCurrent }) => isCurrent),
    changes: changes.filter(({ event }, at) => event !== 'all' || at === firstAll),
  };
}

export function encodeFeedCursor({ db, ids, places }: FeedCursor): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(CURSOR_VERSION);
  writer.varint(db);
  writer.u32(ids);
  for (const [at, { group, number, check }] of places.entries()) {
    writer.varint(group - (places[at - 1]?.group ?? -1));
    writer.varint(number);
    writer.u32(check);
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
    reader.require(reader.u8() === CURSOR_VERSION, 'unknown version');
    const [db, ids, places] = [reader.varint(), reader.u32(), [] as FeedPlace[]];
    for (let group = -1; !reader.isDone; ) {
      const step = reader.varint();
      group += step;
      reader.require(step > 0 && group < SLOT_GROUP_COUNT, 'the logs are out of order');
      places.push({ group, number: reader.varint(), check: reader.u32() });
    }
    return { db, ids, places };
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return undefined;
  }
}
