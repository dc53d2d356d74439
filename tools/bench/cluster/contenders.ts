/**
 * Who takes part in the bench of clusters: three Torc nodes, Redis with two replicas, and three etcd nodes. Each acknowledges a SET when two of its three copies have it.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { freePort, startServer, type ServerProcess } from '../server-process.ts';
import { etcdLanes } from './etcd-lane.ts';
import type { LoadTarget } from './load.ts';
import { respLanes } from './resp-lane.ts';

export const clusterNames = ['torc', 'redis-wait', 'etcd'] as const;

export type ClusterName = (typeof clusterNames)[number];

export const clusterMeaning: Readonly<Record<ClusterName, string>> = {
  torc: 'three Torc nodes with their defaults: three copies, two durable before the acknowledgement; linearizable reads',
  'redis-wait':
    'redis-server and two replicas, appendfsync always, one WAIT 1 behind each pipeline of SETs; GET asks the master alone',
  etcd: 'three etcd nodes with their defaults, over gRPC: durable puts, linearizable gets, each a call of its own',
};

export interface Cluster extends LoadTarget {
  readonly name: ClusterName;
  readonly servers: readonly ServerProcess[];
  stop(): Promise<void>;
}

export interface StartOptions {
  readonly name: ClusterName;
  readonly dataRoot: string;
  readonly torcMain: string;
  readonly findsLeaders: boolean;
  /** Flags of Node for each Torc node. */
  readonly nodeFlags: readonly string[];
}

const NODES = 3;
const ONLINE_MS = 30_000;

/** The version of the machine's etcd; `undefined`: there is none. */
export function etcdVersion(): string | undefined {
  const { status, stdout } = spawnSync('etcd', ['--version'], { encoding: 'utf8' });
  return status === 0 ? /etcd Version: (\S+)/.exec(stdout)?.[1] : undefined;
}

export async function startCluster(options: StartOptions): Promise<Cluster> {
  const { name, dataRoot } = options;
  const folders = Array.from({ length: NODES }, (_, i) => join(dataRoot, name, `n${i + 1}`));
  for (const folder of folders) mkdirSync(folder, { recursive: true });
  if (name === 'torc') return startTorc(options, folders);
  return name === 'etcd' ? startEtcd(folders) : startRedis(folders);
}

async function startTorc(
  { findsLeaders, torcMain, nodeFlags }: StartOptions,
  folders: readonly string[],
): Promise<Cluster> {
  const source = torcMain.endsWith('.ts') ? ['--conditions=torc-src'] : [];
  const ports = await Promise.all(folders.map(() => freePort()));
  const peers = await Promise.all(folders.map(() => freePort()));
  const list = folders.map((_, i) => `n${i + 1}=127.0.0.1:${peers[i]}/resp=${ports[i]}`).join(',');
  const servers = await Promise.all(
    folders.map((folder, i) =>
      startServer({
        file: process.execPath,
        args: [
          ...source,
          ...nodeFlags,
          torcMain,
          'start',
          '--bootstrap',
          '--node',
          `n${i + 1}`,
          '--peers',
          list,
          '--data',
          folder,
        ],
        ready: /^torc joined/m,
        port: ports[i] as number,
      }),
    ),
  );
  return clusterOf('torc', servers, { ports, open: respLanes(false), findsLeaders });
}

async function startRedis(folders: readonly string[]): Promise<Cluster> {
  const servers: ServerProcess[] = [];
  for (const folder of folders) {
    const port = await freePort();
    const durable = [
      '--appendonly',
      'yes',
      '--appendfsync',
      'always',
      '--save',
      '',
      '--auto-aof-rewrite-percentage',
      '0',
    ];
    const master = servers[0] === undefined ? [] : ['--replicaof', `127.0.0.1 ${servers[0].port}`];
    const args = ['--port', String(port), '--bind', '127.0.0.1', '--dir', folder, ...durable, ...master];
    servers.push(await startServer({ file: 'redis-server', args, ready: /Ready to accept connections/, port }));
  }
  const [master] = servers as [ServerProcess];
  await replicasOnline(master.port);
  return clusterOf('redis-wait', servers, { ports: [master.port], open: respLanes(true) });
}

async function startEtcd(folders: readonly string[]): Promise<Cluster> {
  const ports = await Promise.all(folders.map(() => freePort()));
  const peers = (await Promise.all(folders.map(() => freePort()))).map((port) => `http://127.0.0.1:${port}`);
  const list = peers.map((peer, i) => `e${i + 1}=${peer}`).join(',');
  const servers = await Promise.all(
    folders.map((folder, i) => {
      const endpoint = `http://127.0.0.1:${ports[i]}`;
      const flags = {
        name: `e${i + 1}`,
        'data-dir': folder,
        'listen-client-urls': endpoint,
        'advertise-client-urls': endpoint,
        'listen-peer-urls': peers[i],
        'initial-advertise-peer-urls': peers[i],
        'initial-cluster': list,
        'initial-cluster-token': 'bench',
        // Every put is a revision that is kept: the usual 2 GiB would end a long run.
        'quota-backend-bytes': 8 * 2 ** 30,
        logger: 'zap',
      };
      const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
      return startServer({ file: 'etcd', args, ready: /serving client traffic/, port: ports[i] as number });
    }),
  );
  return clusterOf('etcd', servers, { ports, open: etcdLanes });
}

function clusterOf(name: ClusterName, servers: readonly ServerProcess[], target: LoadTarget): Cluster {
  const stop = async (): Promise<void> => void (await Promise.all(servers.map((server) => server.stop())));
  return { name, servers, ...target, stop };
}

async function replicasOnline(port: number): Promise<void> {
  const deadline = performance.now() + ONLINE_MS;
  for (;;) {
    const info = await infoOf(port);
    if ((info.match(/state=online/g)?.length ?? 0) === NODES - 1) return;
    if (performance.now() > deadline) throw new Error(`the replicas of redis-server did not connect:\n${info}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

async function infoOf(port: number): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port });
  socket.write('INFO replication\r\n');
  const [answer] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  return answer.toString('utf8');
}
