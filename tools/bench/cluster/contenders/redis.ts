/** Redis or Valkey with two replicas, in its best case: no snapshots, no AOF rewrite, and all clients at the master. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { findServer, type RedisProduct } from '../../redis-programs.ts';
import { NODE_NAMES } from '../../ring.ts';
import { freePort, type ServerProcess, startServer } from '../../server-process.ts';
import { respConnectionOpener } from '../resp-connection.ts';
import { type Cluster, type Contender, hasThreeNodes, waitUntil } from './contender.ts';

const DURABLE = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', '', '--auto-aof-rewrite-percentage', '0'];
/**
 * The replicas start their first sync at once, and stay connected when they lag behind a bulk load or when the
 * benchmark suspends the servers.
 */
const REPLICATION = [
  ['--repl-diskless-sync-delay', '0'],
  ['--repl-timeout', '86400'],
  ['--client-output-buffer-limit', 'replica 0 0 0'],
].flat();

export function replicatedRedisContender(product: RedisProduct): Contender {
  return {
    meaning: `${product}-server, appendfsync always, one WAIT 1 after each pipeline of SETs; all clients at the master`,
    warmOperations: 1000,
    takesPartIn: hasThreeNodes,
    find: ({ programs }) => findServer(programs, product),
    start: (folder, { programs }) => startWithTwoReplicas(folder, programs[product]),
  };
}

export async function startWithTwoReplicas(folder: string, file: string): Promise<Cluster> {
  const servers: ServerProcess[] = [];
  for (const name of NODE_NAMES) {
    const port = await freePort();
    mkdirSync(join(folder, name));
    const master = servers[0] === undefined ? [] : ['--replicaof', `127.0.0.1 ${servers[0].port}`];
    const args = ['--port', String(port), '--bind', '127.0.0.1', '--dir', join(folder, name), ...DURABLE, ...master];
    servers.push(
      await startServer({ file, args: [...args, ...REPLICATION], ready: /Ready to accept connections/, port }),
    );
  }
  const { port } = servers[0] as ServerProcess;
  const client = new Redis({ host: '127.0.0.1', port });
  await waitUntil(`the replicas of ${file} are online`, async () => {
    const info = await client.info('replication');
    return info.match(/state=online/g)?.length === servers.length - 1;
  }).finally(() => client.disconnect());
  return { servers, ports: [port], open: respConnectionOpener(true) };
}
