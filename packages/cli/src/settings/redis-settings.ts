/** Settings that have the same names and units as in Redis: connections, process management and diagnostics. */
import { networkInterfaces } from 'node:os';
import { MAX_SOCKET_PATH_BYTES } from '@torc/server/net/unix-socket';
import { fallbackOnSystemError } from '@torc/server/process/error-code';
import { DEFAULT_KEEPALIVE_SECONDS } from '@torc/server/serve-defaults';
import { runtimeConfigBounds, type RuntimeConfigName } from '@torc/server/settings/runtime-config';
import { InvalidArgumentError } from 'commander';
import { parseHosts } from '../flags/host-list.ts';
import {
  choiceSetting,
  integerSetting,
  optionalTextSetting,
  type Setting,
  type StartOptions,
  textSetting,
} from './setting.ts';

export const CONNECTION_SETTINGS: readonly Setting[] = [
  optionalTextSetting(
    'unixsocket',
    'file',
    'also listen on this Unix socket; with --port 0, only on the socket',
    (unixSocket) => {
      if (Buffer.byteLength(unixSocket) <= MAX_SOCKET_PATH_BYTES) return { unixSocket };
      throw new InvalidArgumentError(`the path of a Unix socket can have at most ${MAX_SOCKET_PATH_BYTES} bytes.`);
    },
  ),
  textSetting(
    'unixsocketperm',
    'mode',
    'permissions of the Unix socket in octal, such as 770; by default the umask decides',
    socketMode,
  ),
  runtimeSetting('timeout', 'close the connection of a client that is idle for this many seconds; 0 never does', 0),
  integerSetting(
    'tcp-keepalive',
    'idle seconds before TCP keepalive probes are sent to a client; 0 disables them',
    DEFAULT_KEEPALIVE_SECONDS,
    [0, 32_767],
    'keepaliveSeconds',
  ),
  yesNoSetting(
    'protected-mode',
    'with "no", other machines may connect without a password; unlike --insecure, peers must still authenticate',
    'yes',
    (isOn) => ({ allowsOpenClients: !isOn }),
  ),
];

export const PROCESS_SETTINGS: readonly Setting[] = [
  yesNoSetting(
    'daemonize',
    'continue in the background once the node listens; the later log is lost without --logfile',
    'no',
    (daemonizes) => ({ daemonizes }),
  ),
  optionalTextSetting('pidfile', 'file', 'write the process id to this file while the node runs', 'pidFile'),
  optionalTextSetting(
    'logfile',
    'file',
    'append the log to this file instead of standard error; it can be rotated without a signal',
    'logFile',
  ),
];

const SLOW_COMMANDS = runtimeSetting(
  'slowlog-log-slower-than',
  'microseconds from which SLOWLOG records a command; -1 disables it',
  10_000,
);

export const DIAGNOSTIC_SETTINGS: readonly Setting[] = [
  {
    ...SLOW_COMMANDS,
    read: (text) => (/^-\d+$/.test(text) ? { 'slowlog-log-slower-than': -1 } : SLOW_COMMANDS.read(text)),
  },
  runtimeSetting('slowlog-max-len', 'number of entries that SLOWLOG keeps', 128),
  runtimeSetting('latency-monitor-threshold', 'milliseconds from which LATENCY records an event; 0 disables it', 0),
  runtimeSetting('busy-reply-threshold', 'milliseconds after which commands that wait for a script get BUSY', 5000),
  runtimeSetting('acllog-max-len', 'number of entries that ACL LOG keeps', 128),
];

/**
 * Parses the addresses to listen on. As in Redis, `*` and `::*` mean all addresses of a family, and one that begins
 * with `-` is skipped if this machine does not have it.
 */
export function parseBindList(text: string): readonly string[] {
  const hosts = text.split(/[\s,]+/).flatMap((word) => {
    if (word === '') return [];
    const typed = word.replace(/^-/, '');
    const parsed = parseHosts(typed.replace(/^\*$/, '0.0.0.0').replace(/^::\*$/, '::'));
    return word.startsWith('-') ? parsed.filter(isAvailable) : parsed;
  });
  if (hosts.length === 0) throw new InvalidArgumentError('expected at least one address of this machine.');
  return [...new Set(hosts)];
}

function isAvailable(host: string): boolean {
  if (host === '0.0.0.0' || host === 'localhost' || host.startsWith('127.')) return true;
  const own = Object.values(fallbackOnSystemError({}, networkInterfaces)).flatMap((addresses) => addresses ?? []);
  return own.some(({ address, family }) => (host === '::' ? family === 'IPv6' : address === host));
}

function socketMode(text: string): StartOptions {
  if (!/^0?[0-7]{1,3}$/.test(text)) throw new InvalidArgumentError('expected an octal mode up to 777.');
  const unixSocketMode = Number.parseInt(text, 8);
  return unixSocketMode === 0 ? {} : { unixSocketMode };
}

/** Defines an integer setting that CONFIG SET can change while the node runs. */
function runtimeSetting(name: RuntimeConfigName, about: string, defaultValue: number): Setting {
  return integerSetting(name, about, defaultValue, runtimeConfigBounds(name), name);
}

function yesNoSetting(
  name: string,
  about: string,
  defaultValue: 'yes' | 'no',
  into: (isOn: boolean) => StartOptions,
): Setting {
  const setting = choiceSetting(name, about, defaultValue, ['yes', 'no'], (answer) => into(answer === 'yes'));
  return { ...setting, valueName: 'answer' };
}
