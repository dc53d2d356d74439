/**
 * The users of a ring, as one small document that nodes exchange and merge. See `docs/internals/formats/users.md`.
 *
 * 1. `mergeUsers` is commutative, associative and idempotent, so nodes that received the same changes in any order
 *    agree.
 * 2. For each user name, the whole entry with the highest timestamp wins. In a tie a deletion wins, then the entry
 *    whose rule text sorts last.
 * 3. A deleted user stays as a tombstone, so a node that was down does not restore the user.
 * 4. A change gets a timestamp above every entry on its node, so it overrides them regardless of clock skew.
 */
import { CodecError } from '@torc/base/errors';

export interface UserEntry {
  /**
   * The timestamp of the last change to this user. It is the wall-clock time in ms since 1970, or a higher value if
   * that was necessary to exceed all earlier timestamps.
   */
  readonly stamp: number;
  /** The user's ACL rules as text, formatted by `userRules`. `undefined` for a deleted user. */
  readonly rules: string | undefined;
}

export type UsersDocument = ReadonlyMap<string, UserEntry>;

/** Maps each changed user's name to the user's new ACL rules, or to `undefined` to delete the user. */
export type UserChanges = ReadonlyMap<string, string | undefined>;

/**
 * The timestamp of the users that a node with a new data directory imports from its settings. Any change made in the
 * ring is newer, and overrides them.
 */
export const INITIAL_USER_IMPORT_TIMESTAMP = 1;

const HEAD = 'torc users 1\n';
const LINE = /^(?:user ([1-9]\d{0,14}) ([^ ]+) (.+)|deleted ([1-9]\d{0,14}) ([^ ]+))$/s;

/**
 * Merges two sets of ACL users, keeping the newer entry for each user name. Returns `own` itself if `other` has nothing
 * newer.
 */
export function mergeUsers(own: UsersDocument, other: UsersDocument): UsersDocument {
  const newer = [...other].filter(([name, entry]) => wins(entry, own.get(name)));
  return newer.length === 0 ? own : new Map([...own, ...newer]);
}

function wins(entry: UserEntry, over: UserEntry | undefined): boolean {
  if (over === undefined) return true;
  if (entry.stamp !== over.stamp) return entry.stamp > over.stamp;
  return over.rules !== undefined && (entry.rules === undefined || entry.rules > over.rules);
}

export function nextUserChangeTimestamp(document: UsersDocument, wallMs: number): number {
  let stamp = Math.max(Math.floor(wallMs), INITIAL_USER_IMPORT_TIMESTAMP + 1);
  for (const entry of document.values()) stamp = Math.max(stamp, entry.stamp + 1);
  return stamp;
}

export function withUserChanges(document: UsersDocument, changes: UserChanges, stamp: number): UsersDocument {
  return new Map([...document, ...[...changes].map(([name, rules]) => [name, { stamp, rules }] as const)]);
}

/** Serializes the document as a byte string. Equal documents have equal texts. */
export function serializeUsersDocument(document: UsersDocument): string {
  const lines = [...document]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { stamp, rules }]) =>
      rules === undefined ? `deleted ${stamp} ${name}\n` : `user ${stamp} ${name} ${rules}\n`,
    );
  return HEAD + lines.join('');
}

/**
 * Throws a `CodecError` for any text that `serializeUsersDocument` could not have written. Does not validate the rules.
 */
export function parseUsersDocument(text: string): UsersDocument {
  if (!text.startsWith(HEAD)) throw new CodecError('not a version 1 users document');
  const document = new Map<string, UserEntry>();
  for (const line of text.slice(HEAD.length).split('\n').slice(0, -1)) {
    const [, stamp, name, rules, deletedStamp, deletedName] = LINE.exec(line) ?? [];
    document.set(name ?? deletedName ?? '', { stamp: Number(stamp ?? deletedStamp), rules });
  }
  if (document.has('') || serializeUsersDocument(document) !== text)
    throw new CodecError('malformed line in the users document');
  return document;
}
