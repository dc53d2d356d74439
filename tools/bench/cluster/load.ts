/**
 * The load of the bench of clusters: connections that each send a pipeline and wait for all of its answers. redis-benchmark
 * cannot send a WAIT behind its SETs, and a ratio has to be of one load; so all sides get this one, and redis-benchmark runs
 * beside it. It costs the machine more than redis-benchmark does, and over gRPC more than over RESP: what this process took is
 * measured, too, because a rate that the client sets says nothing of a server.
 *
 * Every answer is looked at: errors are counted, and are no operations.
 */
import { percentile } from '../spread.ts';
import { type ClusterCommand, nameOf, type OpenLane } from './lane.ts';
import { keysByLeader } from './leaders.ts';

export interface ClusterLoad {
  readonly command: ClusterCommand;
  readonly pipeline: number;
  readonly valueBytes: number;
  readonly connections: number;
  readonly keys: number;
  readonly seconds: number;
}

/** Where a load goes, and what it speaks. */
export interface LoadTarget {
  /** Connections are shared out over these. */
  readonly ports: readonly number[];
  readonly open: OpenLane;
  /** Each connection asks its node only for keys that the node leads, as clients of Redis Cluster do. */
  readonly findsLeaders?: boolean;
}

export interface LoadResult {
  readonly operations: number;
  /** Answered with an error. */
  readonly errors: number;
  readonly opsPerSec: number;
  /** From the sending of a pipeline to its last answer. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Processor time of this process for one operation. It has one thread: a million of these microseconds a second is all it can do. */
  readonly clientMicros: number;
}

/** A node, and the keys that it is asked for. */
export interface Share {
  readonly port: number;
  readonly keys: readonly number[];
}

/** The share of each connection. A node gets connections in proportion to its keys. */
export async function sharesOf({ findsLeaders, ports }: LoadTarget, load: ClusterLoad): Promise<readonly Share[]> {
  const all = Array.from({ length: load.keys }, (_, key) => key);
  const led = findsLeaders === true ? await keysByLeader(ports, all.map(nameOf)) : ports.map(() => all);
  const byKey = led.flatMap((keys, at) => keys.map((): Share => ({ port: ports[at] as number, keys })));
  const step = byKey.length / load.connections;
  return Array.from({ length: load.connections }, (_, n) => byKey[Math.floor(n * step)] as Share);
}

export async function runClusterLoad(open: OpenLane, shares: readonly Share[], load: ClusterLoad): Promise<LoadResult> {
  const lanes = await Promise.all(shares.map(({ port }) => open(port, load.valueBytes)));
  const began = performance.now();
  const cpuBefore = process.cpuUsage();
  const until = began + load.seconds * 1000;
  const latencies: number[] = [];
  const draw = { state: 12_345 };
  let errors = 0;
  try {
    await Promise.all(
      lanes.map(async (lane, at) => {
        const own = (shares[at] as Share).keys;
        const keys = Array.from({ length: load.pipeline }, () => 0);
        while (performance.now() < until) {
          for (let i = 0; i < keys.length; i += 1) keys[i] = own[next(draw) % own.length] as number;
          const sent = performance.now();
          const failed = await lane.exchange(load.command, keys);
          errors += failed;
          latencies.push(performance.now() - sent);
        }
      }),
    );
  } finally {
    for (const lane of lanes) lane.close();
  }
  const operations = latencies.length * load.pipeline - errors;
  const seconds = (performance.now() - began) / 1000;
  const { user, system } = process.cpuUsage(cpuBefore);
  return {
    operations,
    errors,
    opsPerSec: operations / seconds,
    p50Ms: percentile(latencies, 0.5),
    p99Ms: percentile(latencies, 0.99),
    clientMicros: (user + system) / operations,
  };
}

/** Sets every key, so that each GET finds a value. */
export async function fillCluster({ ports, open }: LoadTarget, keys: number, valueBytes: number): Promise<void> {
  const pipeline = 100;
  let first = 0;
  const fill = async (port: number): Promise<void> => {
    const lane = await open(port, valueBytes);
    for (let from = first; from < keys; from = first) {
      first += pipeline;
      await lane.exchange(
        'SET',
        Array.from({ length: Math.min(pipeline, keys - from) }, (_, i) => from + i),
      );
    }
    lane.close();
  };
  await Promise.all(Array.from({ length: 8 }, (_, n) => fill(ports[n % ports.length] as number)));
}

/** Numerical Recipes' generator: a key for each operation, the same on every side. */
function next(draw: { state: number }): number {
  draw.state = (Math.imul(draw.state, 1_664_525) + 1_013_904_223) >>> 0;
  return draw.state >>> 4;
}
