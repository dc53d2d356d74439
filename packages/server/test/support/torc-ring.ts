/** A ring of Torc processes on free ports of this machine: one that can be killed and started again in the middle. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { PEER_PORT_OFFSET } from '../../src/join/peer-list.ts';
import type { Status } from '../../src/resp/info/status.ts';
import { RawClient } from './raw-client.ts';
import { cliLine } from './redis-cli.ts';
import { TorcProcess } from './torc-process.ts';
import { until } from './until.ts';

const joinLimitMs = 60_000;

export class TorcRing implements AsyncDisposable {
  readonly nodes: readonly TorcProcess[];
  /** As `--peers` takes it. */
  readonly list: string;

  private constructor(nodes: readonly TorcProcess[], list: string) {
    this.nodes = nodes;
    this.list = list;
  }

  /**
   * Starts so many nodes, n1 and on, side by side, and waits until each has met all others and leads its share. `attributes`: what stands behind the
   * ports of a node in the list, `/dc=…` and so on. `more` are flags for all.
   */
  static async start(
    count: number,
    attributes: (number: number) => string = () => '',
    ...more: readonly string[]
  ): Promise<TorcRing> {
    const ports = await freePorts(count * 2);
    const names = Array.from({ length: count }, (_, i) => `n${i + 1}`);
    const list = names
      .map((name, i) => `${name}=127.0.0.1:${ports[i]}/resp=${ports[count + i]}${attributes(i + 1)}`)
      .join(',');
    const flags = (name: string, i: number): string[] => [
      '--bootstrap',
      '--node',
      name,
      '--peers',
      list,
      '--port',
      String(ports[count + i]),
      ...more,
    ];
    const nodes = await Promise.all(names.map((name, i) => TorcProcess.start(...flags(name, i))));
    const ring = new TorcRing(nodes, list);
    await Promise.all(nodes.map((node) => joined(node)));
    return ring;
  }

  /** n1 is node 1. */
  node(number: number): TorcProcess {
    const node = this.nodes[number - 1];
    if (node === undefined) throw new Error(`there is no node ${number}`);
    return node;
  }

  get ports(): readonly number[] {
    return this.nodes.map(({ port }) => port);
  }

  /** Waits until the node sees so many nodes that are up, itself included. */
  async sees(number: number, up: number): Promise<void> {
    await until(`node ${number} sees ${up} nodes`, joinLimitMs, async () => {
      const info = await cliLine(this.node(number).port, 'cluster', 'info');
      return info.includes(`torc_nodes_up:${up}\r\n`) ? true : undefined;
    });
  }

  /** Waits until every node knows that the preferred replicas lead: from then on no leader moves by itself. */
  async balanced(): Promise<void> {
    for (const port of this.ports) {
      using client = await RawClient.connect(port);
      await until('the preferred replicas lead', joinLimitMs, async () => {
        const { ring } = JSON.parse(((await client.command('TORC.STATUS')) as Buffer).toString()) as Status;
        const isBalanced = ring?.classes.every(({ leaders, seats }) =>
          seats.every((replicas, at) => !replicas.includes(ring.actor) || leaders?.[at] === replicas[0]),
        );
        return (
          (isBalanced && ring?.leaders?.leaderless === 0 && Object.keys(ring.leaders.behind).length === 0) || undefined
        );
      });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.remove()));
  }
}

/** Waits until the process says that it has met all others. */
export async function joined(node: TorcProcess): Promise<void> {
  await until('the node has met all others', joinLimitMs, () => (/^torc joined/m.test(node.output) ? true : undefined));
}

/** Ports that were free a moment ago. */
export async function freePorts(count: number): Promise<number[]> {
  const servers: Server[] = await Promise.all(
    Array.from({ length: count }, async () => {
      const server = createServer().listen(0, '127.0.0.1');
      await once(server, 'listening');
      return server;
    }),
  );
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(
    servers.map((server) => {
      server.close();
      return once(server, 'close');
    }),
  );
  return ports;
}

/** RESP ports whose peer ports, 10,000 above, were free a moment ago, too. */
export async function freeDoors(count: number): Promise<number[]> {
  const doors: number[] = [];
  while (doors.length < count) {
    const [port = 0] = await freePorts(1);
    if (!doors.includes(port) && (await isFree(port + PEER_PORT_OFFSET))) doors.push(port);
  }
  return doors;
}

async function isFree(port: number): Promise<boolean> {
  if (port > 65_535) return false;
  const server = createServer();
  const isBound = await new Promise<boolean>((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => resolve(true));
  });
  if (!isBound) return false;
  server.close();
  await once(server, 'close');
  return true;
}
