/**
 * Starts Redis, Valkey and Kvrocks. Redis and Valkey get their best case: no snapshots, no AOF rewrite, and all clients
 * at the master.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { until } from '@torc/testkit/until';
import { findServer, type RedisProduct } from './redis-programs.ts';
import { NODE_NAMES } from '../ring.ts';
import { freePort, type ServerProcess, startServer } from '../server-process.ts';
import { respConnectionOpener } from '../load/resp-connection.ts';
import { makeCertificates, withClientTls } from './certificates.ts';
import { type Cluster, type Contender, FORMING_TIMEOUT_MS, respCluster } from './contender.ts';

const NO_REWRITES = ['--save', '', '--auto-aof-rewrite-percentage', '0'];
const READY = /Ready to accept connections/;
/**
 * The replicas start their first sync at once, and stay connected when they lag behind a bulk load or when the
 * benchmark suspends the servers.
 */
const REPLICATION = [
  ['--repl-diskless-sync-delay', '0'],
  ['--repl-timeout', '86400'],
  ['--client-output-buffer-limit', 'replica 0 0 0'],
].flat();

/** A value of `appendfsync`, or `off` for no append-only file. */
type SyncPolicy = 'always' | 'everysec' | 'off';

export function singleRedisContender(product: RedisProduct, sync: SyncPolicy): Contender {
  return {
    meaning: `one ${product}-server, ${sync === 'off' ? 'in memory only' : `appendfsync ${sync}`}`,
    warmOperations: 1000,
    find: ({ programs }) => findServer(programs, product),
    start: async (folder, { programs }) => respCluster([await startRedis(programs[product], sync, folder)]),
  };
}

export const redisWithTls: Contender = {
  ...singleRedisContender('redis', 'always'),
  meaning: 'redis-always, with TLS for its clients',
  async start(folder, { programs }) {
    const [certificates, port] = [makeCertificates(folder, ['n1']), await freePort()];
    const flags = ['--tls-port', `${port}`, ...certificates.flagsOf('n1')];
    return withClientTls(
      respCluster([await startRedis(programs.redis, 'always', folder, flags)]),
      [port],
      certificates,
    );
  },
};

export function kvrocksContender(syncs: boolean): Contender {
  return {
    meaning: `one kvrocks, rocksdb.write_options.sync ${syncs ? 'yes' : 'no'}`,
    warmOperations: 1000,
    find: ({ programs }) => findServer(programs, 'kvrocks'),
    start: async (folder, { programs }) => respCluster([await startKvrocks(programs.kvrocks, syncs, folder)]),
  };
}

export function replicatedRedisContender(product: RedisProduct): Contender {
  return {
    meaning: `${product}-server with two replicas, appendfsync always, and WAIT 1 after each pipeline of SETs`,
    warmOperations: 1000,
    find: ({ programs }) => findServer(programs, product),
    start: (folder, { programs }) => startWithTwoReplicas(folder, programs[product]),
  };
}

export async function startWithTwoReplicas(folder: string, file: string): Promise<Cluster> {
  const servers: ServerProcess[] = [];
  for (const name of NODE_NAMES) {
    const master = servers[0] === undefined ? [] : ['--replicaof', `127.0.0.1 ${servers[0].port}`];
    servers.push(await startRedis(file, 'always', join(folder, name), [...master, ...REPLICATION]));
  }
  const { port } = servers[0] as ServerProcess;
  const client = new Redis({ host: '127.0.0.1', port });
  await until(`the replicas of ${file} are online`, FORMING_TIMEOUT_MS, async () => {
    const info = await client.info('replication');
    return info.match(/state=online/g)?.length === servers.length - 1 || undefined;
  }).finally(() => client.disconnect());
  return { servers, ports: [port], open: respConnectionOpener(true) };
}

/** Starts Redis or Valkey. */
export async function startRedis(
  file: string,
  sync: SyncPolicy,
  folder: string,
  flags: readonly string[] = [],
): Promise<ServerProcess> {
  const durability = sync === 'off' ? ['--appendonly', 'no'] : ['--appendonly', 'yes', '--appendfsync', sync];
  return startIn(folder, file, [...NO_REWRITES, ...durability, ...flags]);
}

/** Starts Kvrocks, or restarts it if `folder` has data. */
export function startKvrocks(file: string, syncs: boolean, folder: string): Promise<ServerProcess> {
  return startIn(folder, file, ['--log-dir', 'stdout', '--rocksdb.write_options.sync', syncs ? 'yes' : 'no']);
}

async function startIn(folder: string, file: string, flags: readonly string[]): Promise<ServerProcess> {
  mkdirSync(folder, { recursive: true });
  const port = await freePort();
  const args = ['--port', String(port), '--bind', '127.0.0.1', '--dir', folder, ...flags];
  return startServer({ file, args, ready: READY, port });
}
