/**
 * Imports `requirepass` and the ACL file into the stored users at startup.
 *
 * 1. Only differences from the previous import count as changes, so a restart does not undo ACL SETUSER.
 * 2. The first import into a new data directory gets a timestamp older than every change, so a replacement node with an
 *    old file cannot restore deleted users.
 * 3. An omitted setting changes nothing, and `default` is never deleted, so starting without the settings does not
 *    disable authentication.
 * 4. A node with `requirepass` never starts with a `default` user that needs no password.
 */
import { DEFAULT_USER, type User, userRules, withOnlyPassword } from '@torc/commands/acl/user';
import { hashPassword } from './passwords.ts';
import { INITIAL_USER_IMPORT_TIMESTAMP, nextUserChangeTimestamp, withUserChanges } from './users-document.ts';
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
  const users = new Map<string, User | undefined>();
  for (const [name, user] of settings.file ?? []) {
    if (imported.file.get(name) !== before.file.get(name)) users.set(name, user);
  }
  for (const name of before.file.keys())
    if (!imported.file.has(name) && name !== DEFAULT_USER) users.set(name, undefined);
  const isDue = imported.requirepass !== before.requirepass || users.has(DEFAULT_USER) || defaultUser.isNopass;
  if (settings.requirepass !== undefined && isDue) {
    users.set(DEFAULT_USER, withOnlyPassword(users.get(DEFAULT_USER) ?? defaultUser, settings.requirepass));
  }
  if (users.size === 0) return stored;
  const changes = [...users]
    .map(([name, user]) => [name, user && userRules(user)] as const)
    .filter(([name, rules]) => rules !== document.get(name)?.rules);
  const stamp = document.size === 0 ? INITIAL_USER_IMPORT_TIMESTAMP : nextUserChangeTimestamp(document, wallMs);
  return { document: withUserChanges(document, new Map(changes), stamp), imported };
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
