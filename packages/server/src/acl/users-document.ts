/**
 * The users of a ring, as one small document that nodes exchange and merge. See `docs/internals/formats/users.md`.
 *
 * 1. `mergeUsers` is commutative, associative and idempotent, so nodes that received the same changes in any order
 *    agree.
 * 2. For each user name, the whole entry with the highest timestamp wins. In a tie a deletion wins, then the entry
 *    whose rule text sorts last.
 * 3. A deleted user stays as a tombstone, so a node that was down does not restore the user.
 * 4. A change gets a timestamp above the entry that it replaces, regardless of clock skew.
 * 5. Of concurrent changes to one user, a deletion wins, and then an edit that a majority has stored. The size of the
 *    timestamp's step expresses that rank, so that rule 2 alone decides a merge.
 * 6. An edit with a majority first *claims* its timestamp, in a tombstone whose name no user can have. Claims are the
 *    ballots of Paxos: of two simultaneous edits, one finds the other's higher claim, and starts again.
 */
import { CodecError } from '@torc/base/errors';

export interface UserEntry {
  /** Orders the changes to this user. */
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

/** A step outranks this many concurrent changes with the step 1. */
const MAJORITY_STEP = 1000;
const DELETION_STEP = 100_000 * MAJORITY_STEP;
/** Timestamps have at most 15 digits. Above this one, every step is 1. */
const LAST_RANKED_STAMP = 9e14;

/** The timestamps that an edit has claimed, by user name. */
export type UserClaims = ReadonlyMap<string, number>;

/**
 * The source of a change: a command whose claims a majority has stored, one on a `minority`, or the `settings` of a
 * starting or standalone node. Those must win without a majority, because they are the way out of a lockout.
 */
export type UserChangeSource = UserClaims | 'minority' | 'settings';

const CLAIM_PREFIX = '\0';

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

export function withUserChanges(
  document: UsersDocument,
  changes: UserChanges,
  source: UserChangeSource,
  wallMs: number,
): UsersDocument {
  const stampOf = (name: string, rules: string | undefined): number => {
    const replaced = document.get(name)?.stamp ?? INITIAL_USER_IMPORT_TIMESTAMP;
    if (replaced > LAST_RANKED_STAMP) return replaced + 1;
    // The edits of settings, and stored ones of release 0.5, carry the time, so a deletion must exceed that too.
    if (rules === undefined) return Math.max(replaced, Math.floor(wallMs)) + DELETION_STEP;
    if (source === 'settings') return Math.max(replaced + MAJORITY_STEP, Math.floor(wallMs));
    return Math.max(replaced + 1, source === 'minority' ? 0 : (source.get(name) ?? 0));
  };
  const entries = [...changes].map(([name, rules]) => [name, { stamp: stampOf(name, rules), rules }] as const);
  return new Map([...document, ...entries]);
}

/** Returns timestamps above the entries and earlier claims of these users. Their last digits tell actors apart. */
export function nextUserClaims(document: UsersDocument, names: readonly string[], actor: number): UserClaims {
  const claimOf = (name: string): number => {
    const highest = Math.max(document.get(name)?.stamp ?? 0, document.get(CLAIM_PREFIX + name)?.stamp ?? 0);
    if (highest > LAST_RANKED_STAMP) return highest + 1;
    return (Math.floor(highest / MAJORITY_STEP) + 2) * MAJORITY_STEP + (actor % MAJORITY_STEP);
  };
  return new Map(names.map((name) => [name, claimOf(name)]));
}

export function withUserClaims(document: UsersDocument, claims: UserClaims): UsersDocument {
  const entries = [...claims].map(([name, stamp]) => [CLAIM_PREFIX + name, { stamp, rules: undefined }] as const);
  return new Map([...document, ...entries]);
}

/** Whether no other change has made a higher claim, or has raised an entry above its claim. */
export function holdsUserClaims(document: UsersDocument, claims: UserClaims): boolean {
  return [...claims].every(
    ([name, stamp]) => document.get(CLAIM_PREFIX + name)?.stamp === stamp && (document.get(name)?.stamp ?? 0) <= stamp,
  );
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
