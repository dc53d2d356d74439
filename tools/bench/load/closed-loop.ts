/**
 * The benchmark's own load generator: connections that each send a pipeline and wait for all of its replies. Unlike
 * redis-benchmark it checks every reply, can send a WAIT after its SETs, and speaks the protocols of all compared
 * stores. It also measures its own CPU time, to detect results in which the client was the bottleneck instead of the
 * server.
 */
import { createHistogram } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterCommand, LoadConnection, ConnectionOpener } from './load-connection.ts';

export const VALUE_BYTES = 100;
const FILL_TRIES = 10;

/** In the single-client workload, the number of pipelines sent to one node before switching to the next. */
const PIPELINES_PER_NODE = 200;

/** The ways to distribute connections over nodes. The benchmark's help explains each. */
export const CLIENT_PLACEMENTS = ['leader', 'one-node', 'cluster', 'any-node', 'single'] as const;

export type ClientPlacement = (typeof CLIENT_PLACEMENTS)[number];

export interface ClusterLoad {
  readonly command: ClusterCommand;
  readonly pipeline: number;
  readonly seconds: number;
  /** Maximum operations per second. */
  readonly rate?: number | undefined;
}

/** The ports and the protocol of a cluster under load. */
export interface LoadTarget {
  /** Connections are distributed over these ports. */
  readonly ports: readonly number[];
  readonly open: ConnectionOpener;
  /**
   * Returns, for each port, the keys that its node leads. If this method is absent, any key may be sent to any port.
   */
  keysByLeader?(keys: readonly number[]): Promise<readonly (readonly number[])[]>;
}

export interface LoadResult {
  readonly operations: number;
  /** Number of operations that returned an error or a wrong value. */
  readonly errors: number;
  readonly opsPerSec: number;
  /** Latency from sending a pipeline to receiving its last reply. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Processor time of this process for one operation. */
  readonly clientMicros: number;
}

/** An open connection, and the keys that it asks for. */
export interface ConnectionWithKeys {
  readonly lane: LoadConnection;
  readonly keys: readonly number[];
}

/**
 * Opens the connections, outside the measured time. Each node gets connections in proportion to the number of keys that
 * are sent to it.
 */
export async function openLoadConnections(
  target: LoadTarget,
  clients: ClientPlacement,
  size: { readonly keys: number; readonly connections: number },
): Promise<readonly ConnectionWithKeys[]> {
  const { ports, open } = target;
  const all = Array.from({ length: size.keys }, (_, key) => key);
  if (clients === 'single')
    return [{ lane: rotating(await Promise.all(ports.map((port) => open(port, VALUE_BYTES)))), keys: all }];
  const byLeader = clients === 'leader' || clients === 'cluster' ? await target.keysByLeader?.(all) : undefined;
  const led = clients === 'one-node' ? [all] : (byLeader ?? ports.map(() => all));
  const nodeByKey = led.flatMap((keys, node) => keys.map(() => node));
  const shares = Array.from({ length: size.connections }, async (_, n): Promise<ConnectionWithKeys> => {
    const node = nodeByKey[Math.floor((n * nodeByKey.length) / size.connections)] as number;
    return { lane: await open(ports[node] as number, VALUE_BYTES), keys: led[node] as number[] };
  });
  return Promise.all(shares);
}

/**
 * Combines connections to several nodes into one client, which switches to the next node at regular intervals. This
 * client is used to measure the forwarding of commands to their leaders. A client that stayed on one node would not
 * measure that, because Torc would move the partition leaders to that node.
 */
function rotating(lanes: readonly LoadConnection[]): LoadConnection {
  let sent = 0;
  return {
    exchange(command, keys) {
      sent += 1;
      return (lanes[Math.floor(sent / PIPELINES_PER_NODE) % lanes.length] as LoadConnection).exchange(command, keys);
    },
    close() {
      for (const lane of lanes) lane.close();
    },
  };
}

/** Runs the load, and closes the connections afterwards. */
export async function runClusterLoad(shares: readonly ConnectionWithKeys[], load: ClusterLoad): Promise<LoadResult> {
  const began = performance.now();
  const cpuBefore = process.cpuUsage();
  const until = began + load.seconds * 1000;
  const latencyMicros = createHistogram();
  // Seed the random key sequence differently for GETs and SETs. With the same sequence, every GET would read a recently
  // written key from the memtable.
  const draw = { state: load.command === 'SET' ? 12_345 : 54_321 };
  const everyMs = (1000 * shares.length * load.pipeline) / (load.rate ?? Infinity);
  let errors = 0;
  try {
    await Promise.all(
      shares.map(async ({ lane, keys: own }) => {
        const keys = Array.from({ length: load.pipeline }, () => 0);
        for (let sent = performance.now(); sent < until;) {
          for (let i = 0; i < keys.length; i += 1) keys[i] = own[next(draw) % own.length] as number;
          const failed = await lane.exchange(load.command, keys);
          errors += failed;
          const now = performance.now();
          latencyMicros.record(Math.ceil((now - sent) * 1000));
          const restMs = everyMs - (now - sent);
          if (restMs >= 1) await sleep(restMs);
          sent = restMs >= 1 ? performance.now() : now;
        }
      }),
    );
  } finally {
    for (const { lane } of shares) lane.close();
  }
  const operations = latencyMicros.count * load.pipeline - errors;
  const seconds = (performance.now() - began) / 1000;
  const { user, system } = process.cpuUsage(cpuBefore);
  return {
    operations,
    errors,
    opsPerSec: operations / seconds,
    p50Ms: latencyMicros.percentile(50) / 1000,
    p99Ms: latencyMicros.percentile(99) / 1000,
    clientMicros: (user + system) / operations,
  };
}

/** Sets every key, so that each GET finds a value. */
export async function fillCluster({ ports, open }: LoadTarget, keys: number): Promise<void> {
  const pipeline = 100;
  let first = 0;
  const fill = async (port: number): Promise<void> => {
    const lane = await open(port, VALUE_BYTES);
    for (let from = first; from < keys; from = first) {
      first += pipeline;
      const batch = Array.from({ length: Math.min(pipeline, keys - from) }, (_, i) => from + i);
      // Retry failed SETs, because requests to a cluster that has just started may time out.
      for (let tries = 1; (await lane.exchange('SET', batch)) > 0; tries += 1) {
        if (tries === FILL_TRIES) throw new Error(`the node at port ${port} refused the same SETs ${tries} times`);
      }
    }
    lane.close();
  };
  await Promise.all(Array.from({ length: 8 }, (_, n) => fill(ports[n % ports.length] as number)));
}

/** The linear congruential generator from Numerical Recipes. Every store gets the same sequence of keys. */
function next(draw: { state: number }): number {
  draw.state = (Math.imul(draw.state, 1_664_525) + 1_013_904_223) >>> 0;
  return draw.state >>> 4;
}
