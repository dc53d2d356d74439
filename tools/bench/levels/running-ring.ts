/** The running ring of one build, and its load. */
import { setTimeout as sleep } from 'node:timers/promises';
import { PEER_PORT_OFFSET } from '@torc/server/settings/peer-list';
import { fetchTorcProcessStatus } from '@torc/testkit/processes/torc-ring';
import type { Cluster } from '../contenders/contender.ts';
import { startRing } from '../contenders/torc.ts';
import { fillCluster, type LoadResult, openLoadConnections, runClusterLoad } from '../load/closed-loop.ts';
import { waitUntilPreferredReplicasLead } from '../load/leaders.ts';
import { levelConnectionOpener } from '../load/resp-connection.ts';
import { ringNodeCommands } from '../ring.ts';
import { totalCpuMs } from '../server-process.ts';
import { DelayedNetwork } from './delayed-network.ts';
import type { LevelsOptions } from './options.ts';
import { type Measurement, measurementOf, type Workload } from './report.ts';

/** A request for the status costs the nodes CPU time, so the polls become rarer as the wait gets longer. */
const MIN_POLL_MS = 20;
const DELIVERY_TIMEOUT_MS = 300_000;

export class RunningRing {
  /** Absent if the nodes connect to each other directly. */
  readonly network: DelayedNetwork | undefined;
  readonly #cluster: Cluster;
  readonly #options: LevelsOptions;

  private constructor(cluster: Cluster, network: DelayedNetwork | undefined, options: LevelsOptions) {
    this.network = network;
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Resolves when the ring holds all keys. */
  static async start(folder: string, main: string, isProxied: boolean, options: LevelsOptions): Promise<RunningRing> {
    const programs = await ringNodeCommands(folder, main, options);
    const peerPorts = programs.map(({ port = 0 }) => port + PEER_PORT_OFFSET);
    const network = isProxied ? await DelayedNetwork.between(peerPorts) : undefined;
    const cluster = await startRing(
      programs.map((program, node) => ({
        ...program,
        args: [...(network?.runtimeFlagsOf(node) ?? []), ...program.args],
      })),
    );
    await waitUntilPreferredReplicasLead(cluster.ports);
    await fillCluster(cluster, options.keys);
    await waitUntilPreferredReplicasLead(cluster.ports);
    return new RunningRing(cluster, network, options);
  }

  async measure({ command, level, load }: Workload, seconds: number): Promise<Measurement> {
    const { ports, servers } = this.#cluster;
    const { keys, connections, pipeline } = this.#options;
    const open = levelConnectionOpener(command, level);
    const size = { keys, connections: load === 'single' ? 1 : connections };
    const targets = load === 'single' ? ports.map((port) => [port]) : [ports];
    const turns = await Promise.all(targets.map((own) => openLoadConnections({ ports: own, open }, 'any-node', size)));
    const turnLoad = { command, pipeline: load === 'pipelines' ? pipeline : 1, seconds: seconds / turns.length };
    const [beganMs, beganCpuMs] = [performance.now(), totalCpuMs(servers)];
    const results: LoadResult[] = [];
    for (const turn of turns) results.push(await runClusterLoad(turn, turnLoad));
    const loadMs = performance.now() - beganMs;
    const deliveryMs = command === 'SET' ? await this.#waitForDelivery() : 0;
    return measurementOf(results, { loadMs, deliveryMs, cpuMs: totalCpuMs(servers) - beganCpuMs });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#cluster.servers.map((server) => server.kill()));
    await this.network?.close();
  }

  /** Returns the time in ms until no node had a hint left. */
  async #waitForDelivery(): Promise<number> {
    const beganMs = performance.now();
    for (let waitedMs = 0; waitedMs < DELIVERY_TIMEOUT_MS; waitedMs = performance.now() - beganMs) {
      const statuses = await Promise.all(this.#cluster.servers.map(fetchTorcProcessStatus));
      if (statuses.every(({ ring }) => ring?.leaders?.hints === 0)) return waitedMs;
      await sleep(Math.max(MIN_POLL_MS, waitedMs / 4));
    }
    throw new Error(`the hints were not delivered within ${DELIVERY_TIMEOUT_MS} ms`);
  }
}
