/**
 * Ties a feed's cursor to what its reader has seen. A cursor passes over the changes that a prefix or the user's
 * permissions hide, so a reader that continued with others would never get those keys.
 */
import { latin1Bytes } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { encodeFeedCursor, type FeedCursor, type FeedScope, withScope } from '@torc/node/feed/feed-page';
import type { Call } from '../call.ts';
import { aclReadableKeyFilter } from '../keys/whole-database.ts';

const PROTOCOL_OF_SCOPES = 7;

const URL_SAFE = { alphabet: 'base64url', omitPadding: true } as const;

export interface FeedSelection {
  readonly prefix: Uint8Array;
  /** The reader's name for whatever else selects its keys, such as a type. */
  readonly label: Uint8Array;
}

/** Without a selection, the scope leaves it to the first read, and also the user if this one may read every key. */
export function scopeOf(call: Call, selection?: FeedSelection): FeedScope {
  const isLimited = aclReadableKeyFilter(call) !== undefined;
  const patterns = isLimited ? (call.session.account?.rights.readablePatterns(call.db) ?? []) : ['*'];
  const rights = hashOf(patterns.map(latin1Bytes));
  if (selection === undefined) return { selection: 0, rights: isLimited ? rights : 0 };
  return { selection: hashOf([selection.prefix, selection.label]), rights };
}

/** Says why a reader of this database and scope cannot continue from the cursor, if it cannot. */
export function scopeMismatchOf(cursor: FeedCursor, db: number, { selection, rights }: FeedScope): string | undefined {
  if (cursor.db !== db) return `the cursor belongs to database ${cursor.db}, not to database ${db}`;
  if ((cursor.scope?.selection || selection) !== selection) return 'the cursor was used with another prefix or label';
  if ((cursor.scope?.rights || rights) !== rights) return 'the cursor was used with other key permissions';
  return undefined;
}

/** The next read may go to any member, so a cursor keeps version 1 until all of them can read version 2. */
export function cursorText({ ringHost }: Call, cursor: FeedCursor, scope: FeedScope): string {
  const keepsVersion = cursor.scope === undefined && ringHost?.ring.hasMemberBelow(PROTOCOL_OF_SCOPES) === true;
  return encodeFeedCursor(keepsVersion ? cursor : withScope(cursor, scope)).toBase64(URL_SAFE);
}

/** Never returns 0. Each length enters the hash, so that no bytes can move from one part to the next. */
function hashOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((hash, part) => crc32c(part, 0, part.length, (hash + part.length) >>> 0) >>> 0, 1) || 1;
}
