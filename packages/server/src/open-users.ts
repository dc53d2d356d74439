/** Loads the ACL users from the data directory and the settings at startup, and logs user changes and denied access. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { escapeByteString } from '@torc/base/bytes';
import type { Clock } from '@torc/base/ports/clock';
import { DEFAULT_USER, type User } from '@torc/commands/acl/user';
import { decodeDocumentFile } from '@torc/node/documents/shared-document';
import { aclWordsOf, addUser } from './acl/acl-file.ts';
import { acceptsPassword, hashPassword } from './acl/passwords.ts';
import { rulesNamingUnknownCommands } from './acl/rules.ts';
import { USERS_FILE, usersDefinitionOf } from './acl/users-file.ts';
import { Users, type UsersDeps } from './acl/users.ts';
import {
  type AuditLog,
  ClientAuthenticator,
  formatUserNamesForLog,
} from '@torc/commands/admin/clients/client-authenticator';
import { ACL_COMMAND_CATALOG } from './admin/server-commands.ts';
import { LogThrottle } from './log/log-throttle.ts';
import type { NodeLog } from './log/node-log.ts';
import { fallbackOnSystemError } from './process/error-code.ts';
import { restrictToOwner } from './process/file-access.ts';
import type { NodeRuntime } from './runtime.ts';

export interface UserSettings {
  /** The password of the user `default`. */
  readonly requirepass?: string;
  /** The path of a file of users in Redis's syntax. */
  readonly aclFile?: string;
  /** The lines of such a file, as an alternative to `aclFile`. */
  readonly userLines?: string;
}

type StartSettings = UserSettings & { readonly dataDirectory: string };

/**
 * Loads the ACL users, and persists those defined by the node's settings. Rejects with a `UsersError`, a `DamageError`
 * or a `DiskError`.
 */
export async function loadAclAuthenticator(
  settings: StartSettings,
  { log, ports }: NodeRuntime,
  isNewMember: boolean,
): Promise<ClientAuthenticator<Users>> {
  const { clock, disk } = ports;
  // Make the users file private: earlier releases left it world-readable, and a copied file may have lost its mode.
  restrictToOwner(join(settings.dataDirectory, USERS_FILE));
  const users = new Users({ ...partsOf(settings), wallMs: () => clock.wallMs(), isNewMember, disk });
  await users.document.save();
  const logWarnings = (names: readonly string[]): void => {
    logRulesWithoutEffect(users, names, log);
    const { requirepass } = settings;
    if (requirepass === undefined || !names.includes(DEFAULT_USER)) return;
    if (!acceptsPassword(users.default.user, Buffer.from(requirepass))) log.emit('requirepass-outdated', {});
  };
  logWarnings(users.accounts.map(({ name }) => name));
  let wasClosed = users.needsPassword;
  users.watch((names, cause) => {
    if (wasClosed && !users.needsPassword)
      log.emit('password-not-needed', { users: formatUserNamesForLog(users.passwordlessUsers) });
    wasClosed = users.needsPassword;
    if (cause === 'peer' && names.length > 0) log.emit('users-received', { users: formatUserNamesForLog(names) });
    logWarnings(names);
  });
  return new ClientAuthenticator(users, clock, auditOf(log, clock));
}

/**
 * Returns the ACL users that a node would have if it were started with these settings. Writes nothing, and needs no
 * directory lock.
 */
export function loadUsersReadOnly(settings: StartSettings): Users {
  // An unreadable directory is reported later, when the node opens it.
  const bytes = fallbackOnSystemError(undefined, () => readFileSync(join(settings.dataDirectory, USERS_FILE)));
  const stored = bytes && decodeDocumentFile(usersDefinitionOf(), bytes);
  return new Users({ ...partsOf(settings), wallMs: () => Date.now(), stored });
}

/**
 * Returns the user `default` as defined by `aclFile` or `userLines`, ignoring `requirepass` and the stored users.
 * Throws a `UsersError` if the definitions are invalid.
 */
export function configuredDefaultUser(settings: UserSettings): User {
  return new Users({ ...partsOf(settings), requirepass: undefined, wallMs: () => Date.now() }).default.user;
}

/** Returns the lines of ACL LIST for these settings alone. Throws a `UsersError` if the definitions are invalid. */
export function configuredUserLines(settings: UserSettings): readonly string[] {
  return new Users({ ...partsOf(settings), wallMs: () => Date.now() }).lines;
}

/** Returns the reason why a line of an ACL file is invalid, if it is. The reason contains no password. */
export function userLineProblem(line: string): string | undefined {
  return addUser(new Map(), aclWordsOf(Buffer.from(line).toString('latin1')), ACL_COMMAND_CATALOG);
}

function partsOf({ aclFile, userLines, requirepass }: UserSettings): Omit<UsersDeps, 'wallMs'> {
  const hash = requirepass === undefined ? undefined : hashPassword(Buffer.from(requirepass));
  return { catalog: ACL_COMMAND_CATALOG, aclFile, userLines, requirepass: hash };
}

function logRulesWithoutEffect(users: Users, names: readonly string[], log: NodeLog): void {
  for (const name of names) {
    const user = users.find(name)?.user;
    const rules = user === undefined ? [] : rulesNamingUnknownCommands(user, users.catalog);
    if (rules.length > 0)
      log.emit('rules-without-effect', { user: escapeByteString(name), rules: escapeByteString(rules.join(' ')) });
  }
}

/** Each kind of denial is rate-limited separately, so a flood of one kind does not hide the others. */
function auditOf(log: NodeLog, clock: Clock): AuditLog {
  const pause = (): LogThrottle => new LogThrottle(() => clock.monotonicMs());
  const pauses = { auth: pause(), command: pause(), key: pause(), channel: pause(), database: pause() };
  return {
    denied: (fields) => pauses[fields.reason].emit((untold) => log.emit('access-denied', { ...fields, untold })),
    changed: (fields) => log.emit('users-changed', fields),
  };
}
