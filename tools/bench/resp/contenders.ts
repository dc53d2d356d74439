/**
 * The servers under comparison: redis-server at three durability settings, valkey-server and kvrocks at two, Torc with
 * defaults, and a baseline (`floor`) that only parses and replies.
 *
 * Redis gets its best case: no snapshots and no AOF rewrite during the run. Torc runs with its defaults: writes are
 * durable before they are acknowledged, and flushes and compactions are included.
 */
import { mainFileOf } from '../ring.ts';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { makeCertificates } from '../certificates.ts';
import type { RedisProduct, RedisPrograms } from '../redis-programs.ts';
import { freePort, startServer, type ServerProcess } from '../server-process.ts';

export const contenderNames = [
  'redis-always',
  'redis-everysec',
  'redis-off',
  'valkey-always',
  'valkey-off',
  'kvrocks-sync',
  'kvrocks-nosync',
  'torc',
  'floor',
  'torc-tls',
  'redis-always-tls',
] as const;

export type ContenderName = (typeof contenderNames)[number];

export const contenderDescriptions: Readonly<Record<ContenderName, string>> = {
  'redis-everysec': 'redis-server, appendonly yes, appendfsync everysec',
  'redis-off': 'redis-server, appendonly no: memory only',
  'redis-always': 'redis-server, appendonly yes, appendfsync always: as durable as Torc',
  'valkey-always': 'valkey-server, appendonly yes, appendfsync always',
  'valkey-off': 'valkey-server, appendonly no: memory only',
  'kvrocks-sync': 'kvrocks, rocksdb.write_options.sync yes: as durable as Torc',
  'kvrocks-nosync': 'kvrocks with its defaults: the log is not synced',
  torc: 'one Torc node with its defaults: durable before the acknowledgement',
  floor: 'a server in the same runtime that only parses and answers',
  'torc-tls': 'torc, with clients that speak TLS',
  'redis-always-tls': 'redis-always, with clients that speak TLS',
};

/**
 * The order in which the servers are measured in one round of the benchmark. Odd and even rounds use opposite orders.
 * Torc is placed next to the servers that it is compared with, so that the measurements being compared are taken back
 * to back.
 */
export const roundOrder: Readonly<Record<'SET' | 'GET', readonly ContenderName[]>> = {
  SET: [
    'redis-everysec',
    'redis-off',
    'valkey-off',
    'valkey-always',
    'redis-always',
    'torc',
    'kvrocks-sync',
    'kvrocks-nosync',
    'floor',
    'torc-tls',
    'redis-always-tls',
  ],
  GET: [
    'redis-everysec',
    'redis-always',
    'valkey-always',
    'valkey-off',
    'redis-off',
    'torc',
    'kvrocks-sync',
    'kvrocks-nosync',
    'floor',
    'torc-tls',
    'redis-always-tls',
  ],
};

export interface StartOptions {
  readonly name: ContenderName;
  /** The contender gets its own empty subfolder here. */
  readonly dataRoot: string;
  readonly valueBytes: number;
  /** Torc's main file; `.ts` runs from source. */
  readonly torcMain: string | undefined;
  readonly programs: RedisPrograms;
}

/** Returns the server's product, or `undefined` for Torc and the baseline server. */
export function productOf(name: ContenderName): RedisProduct | undefined {
  return (['redis', 'valkey', 'kvrocks'] as const).find((product) => name.startsWith(product));
}

export async function startContender(options: StartOptions): Promise<ServerProcess> {
  const { name, valueBytes } = options;
  const folder = join(options.dataRoot, name);
  mkdirSync(folder, { recursive: true });
  if (name === 'torc') return startTorc(options.torcMain ?? mainFileOf(), folder);
  if (name === 'floor') return startFloor(valueBytes);
  if (name === 'torc-tls')
    return withTls(folder, (flags) => startTorc(options.torcMain ?? mainFileOf(), folder, flags));
  const file = options.programs[productOf(name) as RedisProduct];
  if (productOf(name) === 'kvrocks') return startKvrocks(file, name === 'kvrocks-sync', folder);
  if (name === 'redis-always-tls') return withTls(folder, (flags) => startRedis(file, 'always', folder, flags));
  return startRedis(file, name.slice(name.indexOf('-') + 1), folder);
}

/** Starts a server with TLS. Its plain port stays open, for loading the keys. */
async function withTls(
  folder: string,
  start: (flags: readonly string[]) => Promise<ServerProcess>,
): Promise<ServerProcess> {
  const certificates = makeCertificates(folder, ['n1']);
  const [port, plain] = [await freePort(), await freePort()];
  const server = await start(['--port', `${plain}`, '--tls-port', `${port}`, ...certificates.flagsOf('n1')]);
  return { ...server, port: plain, tls: { port, caFile: certificates.caFile } };
}

function startFloor(valueBytes: number): Promise<ServerProcess> {
  const file = join(import.meta.dirname, 'floor-server.ts');
  return startServer({ file: process.execPath, args: [file, String(valueBytes)], ready: /floor ready port=(\d+)/ });
}

const neverRewrite = ['--save', '', '--auto-aof-rewrite-percentage', '0'];

export function startTorc(main: string, folder: string, flags: readonly string[] = []): Promise<ServerProcess> {
  const source = main.endsWith('.ts') ? ['--conditions=torc-src'] : [];
  return startServer({
    file: process.execPath,
    args: [...source, main, 'start', '--port', '0', '--data', folder, ...flags],
    ready: /^torc ready resp=\S+:(\d+)/m,
  });
}

/** Starts Kvrocks, or restarts it if `folder` has data. */
export async function startKvrocks(file: string, syncs: boolean, folder: string): Promise<ServerProcess> {
  const port = await freePort();
  const place = ['--port', String(port), '--bind', '127.0.0.1', '--dir', folder, '--log-dir', 'stdout'];
  const args = [...place, '--rocksdb.write_options.sync', syncs ? 'yes' : 'no'];
  return startServer({ file, args, ready: /Ready to accept connections/, port });
}

/** Starts Redis or Valkey. `sync` is a value for its `appendfsync` setting, or `off` for no append-only file. */
export async function startRedis(
  file: string,
  sync: string,
  folder: string,
  flags: readonly string[] = [],
): Promise<ServerProcess> {
  const port = await freePort();
  const durability = sync === 'off' ? ['--appendonly', 'no'] : ['--appendonly', 'yes', '--appendfsync', sync];
  return startServer({
    file,
    args: ['--port', String(port), '--bind', '127.0.0.1', '--dir', folder, ...neverRewrite, ...durability, ...flags],
    ready: /Ready to accept connections/,
    port,
  });
}
