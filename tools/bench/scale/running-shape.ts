/** The running rings of one shape, and their load. Every shape gets the same connections and keys per node. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchTorcProcessStatus } from '@torc/testkit/processes/torc-ring';
import { respCluster } from '../contenders/contender.ts';
import { type Counters, increasePerOperation, readMetrics, readProcessCounters, sumOf } from '../counters.ts';
import { type ConnectionWithKeys, fillCluster, runClusterLoad, VALUE_BYTES } from '../load/closed-loop.ts';
import { keysByLeader } from '../load/leaders.ts';
import { keyNameOf } from '../load/load-connection.ts';
import { totalCpuMs } from '../server-process.ts';
import { usageOf } from '../usage.ts';
import type { ScaleOptions, ScaleRow } from './options.ts';
import { underPerNodeLoad } from './per-node-load.ts';
import { type Leadership, leadershipOf, type LoadTotals, type Measurement } from './report.ts';
import type { Shape } from './shape.ts';
import { type RingNode, startSlowedRing } from './slowed-ring.ts';

/** A node caches its metrics page for this long, by its own clock. */
const METRICS_CACHE_MS = 100;

/** Time for redis-benchmark to read the ring's slots and to connect. */
const CONNECTING_MS = 1000;

type Ring = readonly RingNode[];

export class RunningShape {
  readonly name: string;
  readonly nodes: readonly RingNode[];
  readonly #rings: readonly Ring[];
  readonly #options: ScaleOptions;
  /** The metrics after the last measurement, so that an election between two measurements is counted too. */
  #lastMetrics: Counters | undefined;

  private constructor(name: string, rings: readonly Ring[], options: ScaleOptions) {
    this.name = name;
    this.nodes = rings.flat();
    this.#rings = rings;
    this.#options = options;
  }

  static async start(folder: string, shape: Shape, options: ScaleOptions): Promise<RunningShape> {
    const rings = Array.from({ length: shape.rings }, async (_, at) => {
      const ring = await startSlowedRing(join(folder, `ring-${at}`), shape, options);
      await fillCluster(respCluster(ring), options.keysPerNode * ring.length);
      return ring;
    });
    return new RunningShape(shape.name, await Promise.all(rings), options);
  }

  /** `besideLoad` runs at the same time as the load. */
  async measure(row: ScaleRow, besideLoad?: () => Promise<void>): Promise<Measurement> {
    const { pipeline, seconds, slowdown } = this.#options;
    const connections = (await Promise.all(this.#rings.map((ring) => this.#connect(ring, row)))).flat();
    // Rendering the metrics takes CPU time, so the process counters are read between the two scrapes.
    const before = { ...(await this.#readMetrics()), ...this.#readProcesses() };
    const cacheExpiry = sleep(METRICS_CACHE_MS * slowdown);
    const load = { command: row.endsWith('set') ? 'SET' : 'GET', pipeline, seconds } as const;
    const [result] = await Promise.all([runClusterLoad(connections, load), besideLoad?.()]);
    const processes = this.#readProcesses();
    if (result.operations === 0) throw new Error(`all ${result.errors} requests of ${row} failed in ${this.name}`);
    await cacheExpiry;
    return this.#measurementOf(result, before, { ...(await this.#readMetrics()), ...processes });
  }

  /** The generators keep running, so the nodes count the requests, and their CPU time includes one scrape. */
  measurePerNodeLoad(row: ScaleRow): Promise<Measurement> {
    const { seconds, slowdown } = this.#options;
    return underPerNodeLoad(this.nodes, row, this.#options, async (pids) => {
      const sampleAfter = async (ms: number): Promise<Counters> => {
        await sleep(Math.max(ms, METRICS_CACHE_MS * slowdown));
        const counters = { ...(await this.#readMetrics()), ...this.#readProcesses() };
        return { ...counters, generatorUs: usageOf(pids).cpuSeconds * 1e6, elapsedMs: performance.now() };
      };
      const before = await sampleAfter(CONNECTING_MS);
      const after = await sampleAfter(seconds * 1000);
      const {
        torc_commands_total: operations = 0,
        generatorUs = 0,
        elapsedMs = 0,
      } = increasePerOperation(before, after, 1);
      const totals = {
        operations,
        errors: 0,
        opsPerSec: (1000 * operations) / elapsedMs,
        clientMicros: generatorUs / operations,
      };
      return this.#measurementOf(totals, before, after);
    });
  }

  /** Returns the cores that the nodes use without load, which the other shapes lack while they are measured. */
  async measureIdleCores(): Promise<number> {
    const { seconds } = this.#options;
    const beforeMs = totalCpuMs(this.nodes);
    await sleep(seconds * 1000);
    return (totalCpuMs(this.nodes) - beforeMs) / (seconds * 1000);
  }

  async readLeaderships(): Promise<Leadership[]> {
    const statuses = await Promise.all(this.nodes.map(fetchTorcProcessStatus));
    return statuses.flatMap(({ ring }) => (ring === undefined ? [] : [leadershipOf(ring.actor, ring.classes)]));
  }

  async stop(): Promise<void> {
    // A clean stop would hand over leaderships by the slowed clock, for data that are then deleted.
    await Promise.all(this.nodes.map((node) => node.kill()));
  }

  #measurementOf(totals: LoadTotals, before: Counters, after: Counters): Measurement {
    const sinceLast = increasePerOperation(this.#lastMetrics ?? before, after, 1);
    this.#lastMetrics = after;
    return {
      ...totals,
      elections: sinceLast['torc_leader_elections_total'] ?? 0,
      leaderChanges: sinceLast['torc_leader_terms_total'] ?? 0,
      sloppyCommands: sinceLast['torc_leader_sloppy_commands_total'] ?? 0,
      perRequest: increasePerOperation(before, after, totals.operations),
    };
  }

  async #connect(ring: Ring, row: ScaleRow): Promise<ConnectionWithKeys[]> {
    const { keysPerNode, connectionsPerNode } = this.#options;
    const { ports, open } = respCluster(ring);
    const allKeys = Array.from({ length: keysPerNode * ring.length }, (_, key) => key);
    const ledKeys = row.startsWith('cluster') ? await keysByLeader(ports, allKeys.map(keyNameOf)) : undefined;
    const connections = ports.flatMap((port, at) => {
      const keys = ledKeys?.[at] ?? allKeys;
      if (keys.length === 0) throw new Error(`node ${at + 1} of a ring in ${this.name} leads no key`);
      return Array.from({ length: connectionsPerNode }, async () => ({ lane: await open(port, VALUE_BYTES), keys }));
    });
    return Promise.all(connections);
  }

  async #readMetrics(): Promise<Counters> {
    return sumOf(await Promise.all(this.nodes.map(({ metricsPort }) => readMetrics(metricsPort))));
  }

  #readProcesses(): Counters {
    return sumOf(this.nodes.map(({ pid }) => readProcessCounters(pid)));
  }
}
