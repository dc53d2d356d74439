/** Redis with two replicas at its best: no snapshots, no rewrite of its log, every client at the master. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { versionOf } from '../../machine.ts';
import { NODE_NAMES } from '../../ring.ts';
import { freePort, type ServerProcess, startServer } from '../../server-process.ts';
import { respLanes } from '../resp-lane.ts';
import { type Contender, until } from './contender.ts';

const DURABLE = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', '', '--auto-aof-rewrite-percentage', '0'];

export const redis: Contender = {
  meaning: 'appendfsync always, one WAIT 1 behind each pipeline of SETs; GET asks the master alone',
  warmOperations: 1000,
  find() {
    const version = versionOf('redis-server');
    if (version === undefined) return { missing: 'redis-server is not installed (Debian: redis-server)' };
    return { software: `redis-server ${version}` };
  },
  async start(folder) {
    const servers: ServerProcess[] = [];
    for (const name of NODE_NAMES) {
      const port = await freePort();
      mkdirSync(join(folder, name));
      const master = servers[0] === undefined ? [] : ['--replicaof', `127.0.0.1 ${servers[0].port}`];
      const args = ['--port', String(port), '--bind', '127.0.0.1', '--dir', join(folder, name), ...DURABLE, ...master];
      servers.push(await startServer({ file: 'redis-server', args, ready: /Ready to accept connections/, port }));
    }
    const { port } = servers[0] as ServerProcess;
    const client = new Redis({ host: '127.0.0.1', port });
    await until('the replicas of redis-server are online', async () => {
      const info = await client.info('replication');
      return info.match(/state=online/g)?.length === servers.length - 1;
    }).finally(() => client.disconnect());
    return { servers, ports: [port], open: respLanes(true) };
  },
};
