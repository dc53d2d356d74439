/** Redis's rules for passwords and users, where they differ from those of Torc's own settings. */
import { acceptsPassword } from '@torc/server/acl/passwords';
import { configuredDefaultUser } from '@torc/server/open-users';
import {
  givenValues,
  type RawSettingsBySource,
  type ResolvedSetting,
  type ResolvedSettings,
} from '../settings/resolve-settings.ts';
import type { StartOptions } from '../settings/setting.ts';
import { USER_SETTINGS, validateAclFile } from '../settings/user-settings.ts';
import type { RedisConfig } from './translate.ts';

type Warn = (warning: string) => void;

/**
 * Applies two rules of Redis, without which a revoked password would keep working:
 *
 * 1. A `user default` line overrides `requirepass`. This matters because CONFIG REWRITE leaves the old `requirepass` in
 *    the file after ACL SETUSER has changed the password. The flag `--requirepass` counts as Redis's beside a
 *    redis.conf or `--user`. Torc's own settings override the line instead, with a warning.
 * 2. A file without `user` lines defines an empty list of users, so removing the last line deletes that user too.
 */
export function withRedisUsers(
  given: ResolvedSettings,
  redis: RedisConfig,
  hasRedisConf: boolean,
  warn: Warn,
): ResolvedSettings {
  const { requirepass, ...others } = given.options;
  if ((others.aclFile ?? others.userLines) === undefined)
    return hasRedisConf ? { ...given, options: { ...given.options, userLines: '' } } : given;
  const origin = ['requirepass-file', 'requirepass']
    .map((name) => given.resolved.find(({ setting }) => setting.name === name))
    .find((one) => (one?.text ?? '') !== '');
  if (requirepass === undefined || origin === undefined || isDefaultUserOpen(others)) return given;
  const user = configuredDefaultUser(others);
  const differs = !acceptsPassword(user, Buffer.from(requirepass));
  const isRedisFlag = origin.source === 'flag' && (hasRedisConf || redis.flags.has('users'));
  const isRedisLine = origin.source === 'file' && redis.file.has('requirepass');
  if (origin.setting.name !== 'requirepass' || !(isRedisFlag || isRedisLine)) {
    if (differs && user.isOn && user.hashes.length > 0)
      warn(`${origin.where} replaces the passwords in the rules of the user default: remove one of the two`);
    return given;
  }
  // A flag that agrees with the rules is kept, because it restores the password after ACL SETUSER default nopass.
  if (isRedisFlag && !differs && user.hashes.length === 1) return given;
  if (differs) warn(`${origin.where}: requirepass is ignored, because the rules of the user default override it`);
  return {
    options: others,
    resolved: given.resolved.map((one) => (one.setting.name === 'requirepass' ? unset(one) : one)),
  };
}

/** Only one source of `users` applies, so another one's rules for `default` may be lost, and its password with them. */
export function replacedUsersWarnings(sources: RawSettingsBySource): readonly string[] {
  const definesDefault = ({ text = '' }: ResolvedSetting): boolean => /^\s*user\s+default\s/m.test(text);
  const [used, ...replaced] = USER_SETTINGS.flatMap((one) => (one.name === 'users' ? givenValues(one, sources) : []));
  if (used === undefined || definesDefault(used)) return [];
  return replaced
    .filter(definesDefault)
    .map(
      ({ where }) =>
        `${where}: the rules of the user default are ignored, because ${used.where} replaces all users: define them in one place`,
    );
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
