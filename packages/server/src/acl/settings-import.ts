/**
 * Imports `requirepass` and the ACL file into the stored users at startup.
 *
 * 1. Only differences from the previous import count as changes, so a restart does not undo ACL SETUSER.
 * 2. The first import into a new data directory gets a timestamp older than every change.
 * 3. An omitted setting changes nothing, and `default` is never deleted, so starting without the settings does not
 *    disable authentication.
 * 4. A node with `requirepass` never starts with a `default` user that needs no password.
 * 5. A node that joins a ring *withholds* its configured users from the ring's document. While the ring needs no
 *    password, they apply on this node alone, so that joining does not open a protected node.
 */
import { isDeepStrictEqual } from 'node:util';
import { DEFAULT_USER, INITIAL_DEFAULT_USER, type User, userRules, withOnlyPassword } from '@torc/commands/acl/user';
import { hashPassword } from './passwords.ts';
import {
  INITIAL_USER_IMPORT_TIMESTAMP,
  type UserEntry,
  type UsersDocument,
  withUserChanges,
} from './users-document.ts';
import type { AclSettingsDigests, StoredUsers } from './users-file.ts';

export interface AclFileUsersAndRequirepass {
  /** The users of the ACL file, if one is set. */
  readonly file: ReadonlyMap<string, User> | undefined;
  /** The hash of the password of `default`, if one is set. */
  readonly requirepass: string | undefined;
}

export const EMPTY_STORED_USERS: StoredUsers = {
  document: new Map(),
  imported: { file: new Map(), requirepass: undefined },
};

/**
 * Applies changes in the configured ACL file and `requirepass` to the stored users, and returns the result. Returns
 * `stored` itself if those settings have not changed. `defaultUser` is the user named `default` in `stored`.
 */
export function importConfiguredUsers(
  stored: StoredUsers,
  settings: AclFileUsersAndRequirepass,
  { defaultUser, wallMs }: { readonly defaultUser: User; readonly wallMs: number },
): StoredUsers {
  const { document, imported: before } = stored;
  const imported = aclSettingsDigestsOf(settings, before);
  if (stored.isWithheld === true && isDeepStrictEqual(imported, before)) return stored;
  // A change of the settings also imports the withheld users. Without them, it could leave no user who can log in.
  const local = localUsersOf(stored, configuredUsersOf(settings));
  const users = new Map<string, User | undefined>();
  for (const [name, user] of settings.file ?? []) {
    if (imported.file.get(name) !== before.file.get(name) || local.has(name)) users.set(name, user);
  }
  for (const name of before.file.keys())
    if (!imported.file.has(name) && name !== DEFAULT_USER) users.set(name, undefined);
  const isDue =
    imported.requirepass !== before.requirepass ||
    users.has(DEFAULT_USER) ||
    local.has(DEFAULT_USER) ||
    defaultUser.isNopass;
  if (settings.requirepass !== undefined && isDue) {
    users.set(DEFAULT_USER, withOnlyPassword(users.get(DEFAULT_USER) ?? defaultUser, settings.requirepass));
  }
  if (users.size === 0) return stored;
  const changes = [...users]
    .map(([name, user]) => [name, user && userRules(user)] as const)
    .filter(([name, rules]) => rules !== document.get(name)?.rules);
  if (document.size > 0) return { document: withUserChanges(document, new Map(changes), 'settings', wallMs), imported };
  const stamp = INITIAL_USER_IMPORT_TIMESTAMP;
  return { document: new Map(changes.map(([name, rules]) => [name, { stamp, rules }])), imported };
}

/** Like `importConfiguredUsers`, for the new directory of a node that may be joining a ring. */
export function withholdConfiguredUsers(stored: StoredUsers, settings: AclFileUsersAndRequirepass): StoredUsers {
  if (configuredUsersOf(settings).size === 0) return stored;
  return { ...stored, imported: aclSettingsDigestsOf(settings, stored.imported), isWithheld: true };
}

/** Returns the document with which these settings would create a ring. */
export function configuredUsersOf({ file, requirepass }: AclFileUsersAndRequirepass): UsersDocument {
  const users = new Map(file);
  if (requirepass !== undefined)
    users.set(DEFAULT_USER, withOnlyPassword(users.get(DEFAULT_USER) ?? INITIAL_DEFAULT_USER, requirepass));
  const stamp = INITIAL_USER_IMPORT_TIMESTAMP;
  return new Map([...users].map(([name, user]) => [name, { stamp, rules: userRules(user) }]));
}

/** Returns the withheld users that apply on this node: those that the ring lacks, and a protected `default`. */
export function localUsersOf({ document, isWithheld }: StoredUsers, configured: UsersDocument): UsersDocument {
  if (isWithheld !== true || !isOpenDefaultUser(document.get(DEFAULT_USER))) return new Map();
  return new Map(
    [...configured].filter(
      ([name, entry]) => !document.has(name) || (name === DEFAULT_USER && !isOpenDefaultUser(entry)),
    ),
  );
}

/** Replaces the stored document. The withholding ends for good once no user applies only on this node. */
export function withUsersDocument(
  stored: StoredUsers,
  document: UsersDocument,
  configured: UsersDocument,
): StoredUsers {
  const changed = { ...stored, document };
  return { ...changed, isWithheld: localUsersOf(changed, configured).size > 0 };
}

function isOpenDefaultUser(entry: UserEntry | undefined): boolean {
  return entry === undefined || ['on', 'nopass'].every((rule) => entry.rules?.split(' ').includes(rule) === true);
}

export function aclSettingsDigestsOf(
  { file, requirepass }: AclFileUsersAndRequirepass,
  before: AclSettingsDigests,
): AclSettingsDigests {
  return {
    file: file === undefined ? before.file : new Map([...file].map(([name, user]) => [name, digest(userRules(user))])),
    requirepass: requirepass === undefined ? before.requirepass : digest(requirepass),
  };
}

function digest(text: string): string {
  return hashPassword(Buffer.from(text, 'latin1')).slice(0, 32);
}
