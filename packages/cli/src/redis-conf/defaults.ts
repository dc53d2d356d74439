/** Applies Redis's default port and bind addresses. They replace Torc's defaults whenever a redis.conf is given. */
import { DamageError, fallbackOn } from '@torc/base/errors';
import { loadUsersReadOnly } from '@torc/server/open-users';
import { type ResolvedSettings, sourceOf } from '../settings/resolve-settings.ts';
import { mergeStartOptions, type StartOptions } from '../settings/setting.ts';
import { SettingsError } from '../settings/settings-error.ts';
import { validateAclFile } from '../settings/user-settings.ts';

const REDIS_PORT = '6379';
const ALL_ADDRESSES = '* -::*';

/** Throws a `SettingsError` if the node would have no port or socket to listen on. */
export function withRedisDefaults(given: ResolvedSettings, warn: (warning: string) => void): ResolvedSettings {
  const { options } = given;
  const hasNoPort = options.port === 0 && options.tlsPort === undefined;
  if (hasNoPort && sourceOf(given, 'port') === 'file' && options.unixSocket === undefined)
    throw new SettingsError(['port 0 leaves nothing to listen on: set a port, tls-port or unixsocket']);
  const settings = withDefault(given, 'port', REDIS_PORT);
  const isMember = (options.node ?? options.join ?? options.expect) !== undefined || options.standby === true;
  const hasOnlySocket = hasNoPort && options.unixSocket !== undefined;
  if (sourceOf(given, 'bind') !== 'default' || isMember || hasOnlySocket) return settings;
  // Redis listens on all addresses. In protected mode without a password, it serves only loopback clients.
  if (options.allowsOpenClients === true || isPasswordSet(options)) return withDefault(settings, 'bind', ALL_ADDRESSES);
  warn('no password is set, so the node listens on loopback only: set requirepass, or protected-mode no');
  return settings;
}

/**
 * Gives the setting `name` the value `typed`, unless the user has set it. `where` names the origin of the value in
 * `--print-config`. Throws an `InvalidArgumentError` if the value is invalid.
 */
export function withDefault(
  settings: ResolvedSettings,
  name: string,
  typed: string,
  where = "Redis's default",
): ResolvedSettings {
  const { options, resolved } = settings;
  const found = resolved.find(({ setting, source }) => setting.name === name && source === 'default');
  if (found === undefined) return settings;
  const text = found.setting.normalize(typed);
  return {
    resolved: resolved.with(resolved.indexOf(found), { ...found, text, source: 'redis', where }),
    options: mergeStartOptions(options, found.setting.read(text)),
  };
}

/**
 * Whether the configuration requires clients to authenticate. Users that exist only in the data directory do not count,
 * because ACL SETUSER would otherwise change the bind addresses at the next start.
 */
function isPasswordSet(options: StartOptions): boolean {
  if ((options.requirepass ?? options.aclFile ?? options.userLines ?? '') === '') return false;
  validateAclFile(options);
  // A damaged users file is reported when the node starts.
  return fallbackOn(
    [DamageError],
    false,
    () => loadUsersReadOnly({ ...options, dataDirectory: options.dataDirectory ?? '' }).needsPassword,
  );
}
