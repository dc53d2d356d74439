/**
 * Finds the snapshots and append-only files that Redis has left behind, and builds the command that imports them. Also
 * warns of directives about these files that have another effect in Torc.
 *
 * Torc does not load these files, so clients would see empty databases. A node therefore refuses to start in a new data
 * directory that contains them. If Torc already uses the directory, the node starts and logs a warning.
 */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { REDIS_FILE_NAMES } from '@torc/server/directory/data-directory-files';
import { isWildcardAddress } from '@torc/server/net/endpoint';
import { fallbackOnSystemError } from '@torc/server/process/error-code';
import type { ServeOptions } from '@torc/server/server';
import { logSegmentNumbers, manifestNumbers } from '@torc/storage/commit-log/names';
import { newestOf } from '../file-times.ts';
import { SettingsError } from '../settings/settings-error.ts';
import type { StartPlan } from '../settings/start-plan.ts';

export interface RedisDataFiles {
  /** The paths of the files, separated by commas. */
  readonly files: string;
  readonly command: string;
  /** The reason why `command` may load outdated data, if there is one. */
  readonly warning: string | undefined;
}

interface DataFile {
  readonly path: string;
  /** Whether Redis looks for this file at startup, with the given directives. */
  readonly isConfigured: boolean;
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
  const all = [...(redisDirectory === undefined ? [] : dataFilesIn(redisDirectory, values)), ...own];
  const chosen = all.find(({ isConfigured }) => isConfigured) ?? all[0];
  if (chosen === undefined) return undefined;
  const paths = [...new Set([chosen, ...all].map(({ path }) => path))];
  const warning = outdatedDataWarning(chosen, paths);
  const found = { files: paths.join(', '), command: importCommand(chosen.path, options), warning };
  if (own.length === 0 || plan.process.ignoresRedisFiles || isUsedByTorc(options.dataDirectory)) return found;
  const port = options.isPortClosed === true ? ' and a --port' : '';
  throw new SettingsError([
    `the data directory holds data of Redis, which a node does not load by itself: ${found.files}. To keep the data, start with --ignore-redis-files (or TORC_IGNORE_REDIS_FILES=true)${port}, and before clients connect, run: ${found.command}`,
    ...(warning === undefined ? [] : [warning]),
  ]);
}

/** Returns the paths from which a backup job for Redis would copy, whether or not they exist yet. */
export function redisDataPaths(
  plan: StartPlan,
  values: ReadonlyMap<string, string>,
  redisDirectory: string | undefined,
): readonly string[] {
  const directories = [plan.start.options.dataDirectory, ...(redisDirectory === undefined ? [] : [redisDirectory])];
  return directories.flatMap((directory) => possibleFilesIn(directory, values)).map(({ path }) => path);
}

export function persistenceWarnings(plan: StartPlan, values: ReadonlyMap<string, string>): readonly string[] {
  const { dataDirectory } = plan.start.options;
  const warnings: string[] = [];
  if (values.get('dir') === resolve(dataDirectory) && !existsSync(dataDirectory)) {
    warnings.push(
      `dir ${dataDirectory} does not exist, so the node creates it and starts WITHOUT DATA, where Redis would not start: if you expected data there, stop the node, and correct the path or mount the volume`,
    );
  }
  if (values.get('save') === '' && !isAppendOnly(values)) {
    warnings.push(
      `save "" does not keep data off the disk: Torc stores every write in ${dataDirectory}, and serves it again after a restart; to avoid the disk, put that directory on a tmpfs`,
    );
  }
  return warnings;
}

function dataFilesIn(directory: string, values: ReadonlyMap<string, string>): readonly DataFile[] {
  return possibleFilesIn(directory, values).filter(({ path }) => hasContent(path));
}

/**
 * Returns Redis's data files, under their configured and their default names. Redis loads the append-only
 * files with `appendonly yes`, and otherwise the snapshot. It never falls back from one kind to the other.
 */
function possibleFilesIn(directory: string, values: ReadonlyMap<string, string>): readonly DataFile[] {
  const nameOf = (directive: keyof typeof REDIS_FILE_NAMES): string =>
    values.get(directive) ?? REDIS_FILE_NAMES[directive];
  const snapshots = [nameOf('dbfilename')];
  const logs = [nameOf('appenddirname'), nameOf('appendfilename')];
  const configured = isAppendOnly(values) ? logs : snapshots;
  return [...new Set([...snapshots, ...logs, ...Object.values(REDIS_FILE_NAMES)])]
    .filter((name) => name !== '')
    .map((name) => ({ path: resolve(directory, name), isConfigured: configured.includes(name) }));
}

function isAppendOnly(values: ReadonlyMap<string, string>): boolean {
  return values.get('appendonly')?.toLowerCase() === 'yes';
}

/** Redis may have run with other settings than those given here, because of its flags or CONFIG SET. */
function outdatedDataWarning({ path, isConfigured }: DataFile, paths: readonly string[]): string | undefined {
  const newest = newestOf([path, ...paths]);
  if (!isConfigured) {
    const newer = newest === path ? '' : `, and ${newest} is newer`;
    return `Redis would not load ${path} with these settings${newer}: check that the data is current before you import it`;
  }
  if (newest === path) return undefined;
  return `${newest} is newer than ${path}, which Redis would load with these settings: if Redis ran with another appendonly setting or file name, import the newer one instead`;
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
