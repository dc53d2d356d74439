/** Redis's rules for passwords and users, where they differ from those of Torc's own settings. */
import { acceptsPassword } from '@torc/server/acl/passwords';
import { configuredDefaultUser } from '@torc/server/open-users';
import { type ResolvedSetting, type ResolvedSettings, sourceOf } from '../settings/resolve-settings.ts';
import type { StartOptions } from '../settings/setting.ts';
import { validateAclFile } from '../settings/user-settings.ts';
import type { RedisConfig } from './translate.ts';

type Warn = (warning: string) => void;

/**
 * Applies two rules of Redis, without which a revoked password would keep working:
 *
 * 1. A `user default` line overrides `requirepass`. This matters because CONFIG REWRITE leaves the old `requirepass` in
 *    the file after ACL SETUSER has changed the password.
 * 2. A file without `user` lines defines an empty list of users, so removing the last line deletes that user too.
 */
export function withRedisUsers(given: ResolvedSettings, { file }: RedisConfig, warn: Warn): ResolvedSettings {
  const { requirepass, ...others } = given.options;
  const { aclFile, userLines } = others;
  if ((aclFile ?? userLines) === undefined) return { ...given, options: { ...given.options, userLines: '' } };
  const entry = file.get('requirepass');
  const isFromFile = sourceOf(given, 'requirepass') === 'file' && sourceOf(given, 'requirepass-file') === 'default';
  if (entry === undefined || requirepass === undefined || !isFromFile || isDefaultUserOpen(others)) return given;
  if (!acceptsPassword(configuredDefaultUser(others), Buffer.from(requirepass)))
    warn(`${entry.where}: requirepass is ignored, because the rules of the user default override it`);
  return {
    options: others,
    resolved: given.resolved.map((one) => (one.setting.name === 'requirepass' ? unset(one) : one)),
  };
}

/** Whether the ACL file or the `user` lines leave `default` enabled and without a password. */
export function isDefaultUserOpen(options: StartOptions): boolean {
  validateAclFile(options);
  const user = configuredDefaultUser(options);
  return user.isOn && user.isNopass;
}

function unset({ setting }: ResolvedSetting): ResolvedSetting {
  return { setting, text: undefined, source: 'default', where: 'default' };
}
