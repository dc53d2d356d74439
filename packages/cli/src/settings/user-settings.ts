/** The settings of `torc start` for users and passwords. See `docs/operating/security.md`. */
import { DamageError } from '@torc/base/errors';
import { UsersError } from '@torc/server/acl/acl-file';
import { isKnownCommand } from '@torc/server/admin/server-commands';
import { loadUsersReadOnly } from '@torc/server/open-users';
import { readPasswordFile } from '@torc/server/process/text-file';
import { InvalidArgumentError } from 'commander';
import type { ConfigEntry } from './config-file.ts';
import {
  environmentVariableOf,
  listSetting,
  secretSetting,
  textSetting,
  type Setting,
  type StartOptions,
} from './setting.ts';
import { SettingsError } from './settings-error.ts';

export const USER_SETTINGS: readonly Setting[] = [
  secretSetting(
    'requirepass',
    'password of the default user; prefer the environment or a file, because flags are visible in ps',
    'requirepass',
  ),
  textSetting(
    'requirepass-file',
    'file',
    'file that contains the password of the default user; overrides requirepass',
    (path) => ({ requirepass: readPasswordFile(path) }),
  ),
  textSetting('aclfile', 'file', 'file of users and their permissions, in Redis ACL syntax', 'aclFile'),
  secretSetting('users', 'the lines of an ACL file, instead of --aclfile', 'userLines'),
  {
    ...listSetting(
      'disable-commands',
      'commands that no user or script can run, such as flushall,keys; use the same value on all nodes',
      disabledCommands,
    ),
    isCumulative: true,
  },
];

/** Validates the ACL file or the users. Throws a `SettingsError` that lists the invalid lines. */
export function validateAclFile({ aclFile, userLines, dataDirectory = '' }: StartOptions): void {
  if (aclFile !== undefined && userLines !== undefined)
    throw new SettingsError(['both aclfile and users (user lines) are set: move all users into one of them']);
  try {
    if (aclFile !== undefined) loadUsersReadOnly({ aclFile, dataDirectory });
    if (userLines !== undefined) loadUsersReadOnly({ userLines, dataDirectory });
  } catch (error) {
    // Ignore a corrupt file here. The error is reported later, when the node starts, together with advice on fixing it.
    if (error instanceof DamageError) return;
    if (!(error instanceof UsersError)) throw error;
    throw new SettingsError([error.message]);
  }
}

/** Throws a `SettingsError` if `file` has the placeholder of a secret that no other source provides. */
export function requireHiddenSecrets(file: ReadonlyMap<string, ConfigEntry>, options: StartOptions): void {
  const secrets = [
    { name: 'requirepass', alternative: 'requirepass-file', value: options.requirepass },
    { name: 'users', alternative: 'aclfile', value: options.aclFile ?? options.userLines },
  ];
  const problems = secrets.flatMap(({ name, alternative, value = '' }) => {
    const entry = file.get(name);
    if (entry?.isPlaceholder !== true || value !== '') return [];
    return `${entry.where}: --print-config has hidden the value of ${name}: write it there in quotes, or set ${alternative} or ${environmentVariableOf(name)}`;
  });
  if (problems.length > 0) throw new SettingsError(problems);
}

function disabledCommands(list: string): StartOptions {
  const names = list.toLowerCase().match(/[^\s,]+/g) ?? [];
  const unknown = names.find((name) => !isKnownCommand(name));
  if (unknown !== undefined) throw new InvalidArgumentError(`there is no command ${unknown}.`);
  return { disabledCommands: [...new Set(names)] };
}
