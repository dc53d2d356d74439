/** Three etcd nodes. One of them leads all keys. */
import { join } from 'node:path';
import { until } from '@torc/testkit/until';
import { versionOf } from '../machine.ts';
import { NODE_NAMES } from '../ring.ts';
import { freePorts, startServer } from '../server-process.ts';
import { openEtcdConnection } from '../load/etcd-connection.ts';
import { type Contender, FORMING_TIMEOUT_MS } from './contender.ts';

export const etcd: Contender = {
  meaning: 'the defaults, over gRPC: durable puts, linearizable gets, each a call of its own',
  warmOperations: 1000,
  find() {
    const version = versionOf('etcd');
    return version === undefined
      ? { missing: 'etcd is not installed (Debian: etcd-server)' }
      : { software: `etcd ${version}` };
  },
  async start(folder) {
    const ports = await freePorts(2 * NODE_NAMES.length);
    const peers = ports.splice(NODE_NAMES.length).map(urlOf);
    const servers = await Promise.all(
      NODE_NAMES.map((name, i) => {
        const port = ports[i] as number;
        const flags = {
          name,
          'data-dir': join(folder, name),
          'listen-client-urls': urlOf(port),
          'advertise-client-urls': urlOf(port),
          'listen-peer-urls': peers[i],
          'initial-advertise-peer-urls': peers[i],
          'initial-cluster': peers.map((peer, at) => `${NODE_NAMES[at]}=${peer}`).join(','),
          // Raise etcd's storage quota. etcd keeps a revision for every put, so a long benchmark would exceed the
          // default of 2 GiB.
          'quota-backend-bytes': 8 * 2 ** 30,
          logger: 'zap',
        };
        const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
        return startServer({ file: 'etcd', args, ready: /serving client traffic/, port });
      }),
    );
    return { servers, ports, open: openEtcdConnection, keysByLeader: (keys) => keysByLeader(ports, keys) };
  },
};

async function keysByLeader(ports: readonly number[], keys: readonly number[]): Promise<(readonly number[])[]> {
  let leader = -1;
  await until('etcd has a leader', FORMING_TIMEOUT_MS, async () => {
    const pages = await Promise.all(ports.map(async (port) => (await fetch(`${urlOf(port)}/metrics`)).text()));
    leader = pages.findIndex((page) => page.includes('\netcd_server_is_leader 1'));
    return leader >= 0 || undefined;
  });
  return ports.map((_, at) => (at === leader ? keys : []));
}

function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}
