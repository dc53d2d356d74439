/**
 * Finds the snapshots and append-only files that Redis has left behind, and builds the command that imports them.
 *
 * Torc does not load these files, so clients would see empty databases. A node therefore refuses to start in a new data
 * directory that contains them. If Torc already uses the directory, the node starts and logs a warning.
 */
import { readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isWildcardAddress } from '@torc/server/net/endpoint';
import { fallbackOnSystemError } from '@torc/server/process/error-code';
import type { ServeOptions } from '@torc/server/server';
import { logSegmentNumbers, manifestNumbers } from '@torc/storage/commit-log/names';
import { SettingsError } from '../settings/settings-error.ts';
import type { StartPlan } from '../settings/start-plan.ts';

export interface RedisDataFiles {
  /** The paths of the files, separated by commas. */
  readonly files: string;
  readonly command: string;
}

/**
 * Searches the data directory and `redisDirectory`, the directory that Redis would use. `values` maps each directive to
 * its value. Returns `undefined` if there are no such files, and throws a `SettingsError` if the node must not start.
 */
export function checkRedisDataFiles(
  plan: StartPlan,
  values: ReadonlyMap<string, string>,
  redisDirectory: string | undefined,
): RedisDataFiles | undefined {
  const { options } = plan.start;
  const own = dataFilesIn(options.dataDirectory, values);
  const others = redisDirectory === undefined ? [] : dataFilesIn(redisDirectory, values);
  const paths = [...new Set([...own, ...others])];
  if (paths[0] === undefined) return undefined;
  const found = { files: paths.join(', '), command: importCommand(paths[0], options) };
  if (own.length === 0 || plan.process.ignoresRedisFiles || isUsedByTorc(options.dataDirectory)) return found;
  const port = options.isPortClosed === true ? ' and a --port' : '';
  throw new SettingsError([
    `the data directory holds data of Redis, which a node does not load by itself: ${found.files}. To keep the data, start with --ignore-redis-files (or TORC_IGNORE_REDIS_FILES=true)${port}, and before clients connect, run: ${found.command}`,
  ]);
}

/** Returns the paths of Redis's non-empty data files, beginning with the one that Redis would load. */
function dataFilesIn(directory: string, values: ReadonlyMap<string, string>): readonly string[] {
  const named = (directive: string, usual: string): string[] => [values.get(directive) ?? usual, usual];
  const snapshots = named('dbfilename', 'dump.rdb');
  const logs = [...named('appenddirname', 'appendonlydir'), ...named('appendfilename', 'appendonly.aof')];
  const names = values.get('appendonly')?.toLowerCase() === 'no' ? [...snapshots, ...logs] : [...logs, ...snapshots];
  return [...new Set(names)]
    .filter((name) => name !== '')
    .map((name) => resolve(directory, name))
    .filter(hasContent);
}

function hasContent(path: string): boolean {
  const stats = fallbackOnSystemError(undefined, () => statSync(path));
  if (stats?.isDirectory() !== true) return stats !== undefined && stats.size > 0;
  // A directory that only Redis's user can read is assumed to have content.
  return fallbackOnSystemError(true, () => readdirSync(path).length > 0);
}

function isUsedByTorc(directory: string): boolean {
  // An unreadable directory counts as used, so that the node reports the real error when it opens the directory.
  return fallbackOnSystemError(true, () => {
    const names = readdirSync(directory);
    const isMember = statSync(join(directory, 'cluster'), { throwIfNoEntry: false })?.isDirectory() === true;
    return isMember || manifestNumbers(names).length > 0 || logSegmentNumbers(names).length > 0;
  });
}

function importCommand(path: string, options: ServeOptions): string {
  const own = options.peering?.members.find(({ node }) => node === options.peering?.node);
  const port = own?.respPort ?? options.port;
  const hosts = options.bind ?? [own?.host ?? options.advertise?.host ?? options.host];
  const isLocal = hosts.some((host) => host === '127.0.0.1' || host === '0.0.0.0');
  const host = hosts.map((one) => (isWildcardAddress(one) ? '::1' : one))[0];
  const words = [
    ...(hasUsers(options) ? ['TORC_PASSWORD=PASSWORD'] : []),
    `torc import ${shellWord(path)}`,
    ...(isLocal ? [] : [`--host ${host}`]),
    `--port ${port === 0 ? 'PORT' : port}`,
    ...(options.tlsPort === port ? [`--tls-ca ${shellWord(options.tlsCaCertFile ?? 'CA_FILE')}`] : []),
  ];
  return words.join(' ');
}

function hasUsers({ requirepass, aclFile, userLines }: ServeOptions): boolean {
  return (requirepass ?? aclFile ?? userLines ?? '') !== '';
}

function shellWord(text: string): string {
  return /^[\w./@%+=:,-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
