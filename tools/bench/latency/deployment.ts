/** The running servers of one contender, with the connections of the load. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { bulkLoad } from '../load/bulk-load.ts';
import { nodeArgsOf, runTorcCommand } from '../built-torc.ts';
import { startKvrocks, startRedis, startWithTwoReplicas } from '../contenders/redis.ts';
import { type Counters, increasePerOperation, readMetrics, readProcessCounters, sumOf } from '../counters.ts';
import type { RedisPrograms } from '../contenders/redis-programs.ts';
import { ringNodeCommands } from '../ring.ts';
import { freePorts, type Program, type ServerProcess, startServer } from '../server-process.ts';
import type { Contender } from './contenders.ts';
import { FixedRateLoad, type LoadOutcome, type LoadShape } from './fixed-rate-load.ts';

export interface Measurement extends LoadOutcome {
  /** The increase of the kernel's and Torc's counters on all servers, per request. */
  readonly perRequest: Counters;
}

interface TorcNode {
  readonly program: Program;
  readonly metricsPort: number;
}

export class Deployment {
  readonly contender: Contender;
  /** The folder with the data of all servers. */
  readonly folder: string;
  readonly #shape: LoadShape;
  readonly #programs: RedisPrograms;
  /** Kept across restarts, because a ring must restart on the ports that it was founded with. */
  #torcNodes: readonly TorcNode[] | undefined;
  #servers: ServerProcess[] = [];
  #metricsPorts: number[] = [];
  #ports: readonly number[] = [];
  #load: FixedRateLoad | undefined;
  #isLoaded = false;

  constructor(contender: Contender, folder: string, programs: RedisPrograms, shape: LoadShape) {
    this.contender = contender;
    this.folder = folder;
    this.#programs = programs;
    this.#shape = shape;
  }

  /** The ports that clients connect to. */
  get ports(): readonly number[] {
    return this.#ports;
  }

  get isTorcRing(): boolean {
    return this.contender.name === 'torc' || this.contender.name === 'torc-sharded';
  }

  /** Resolves when all servers are ready and the load has connected. Redis cannot be started a second time. */
  async start(): Promise<void> {
    const { name, torcMain } = this.contender;
    mkdirSync(this.folder, { recursive: true });
    if (torcMain !== undefined) {
      this.#torcNodes ??= await this.#planTorcNodes(torcMain);
      this.#servers = await Promise.all(this.#torcNodes.map(({ program }) => startServer(program)));
      this.#metricsPorts = this.#torcNodes.map(({ metricsPort }) => metricsPort);
    } else if (name === 'kvrocks-sync') {
      // Kvrocks syncs each command of a pipeline separately, so it is loaded without syncs, and then restarted.
      this.#servers = [await startKvrocks(this.#programs.kvrocks, this.#isLoaded, this.folder)];
    } else if (name === 'redis-always') {
      this.#servers = [await startRedis(this.#programs.redis, 'always', this.folder)];
    } else {
      this.#servers = [...(await startWithTwoReplicas(this.folder, this.#programs.redis)).servers];
    }
    this.#ports = this.#servers.slice(0, this.isTorcRing ? undefined : 1).map(({ port }) => port);
    this.#load = await FixedRateLoad.open(this.#ports, name === 'redis-wait', this.#shape);
  }

  /** Writes all keys, and waits until every replica has them. */
  async fill(): Promise<void> {
    const converge = (): Promise<void> => this.runTorcCommand(['converge', '--timeout', '5m']);
    const isRedis = this.contender.name.startsWith('redis');
    if (this.isTorcRing) await converge();
    // Redis syncs after every few kB of a pipeline, so it is loaded without syncs.
    if (isRedis) await this.#setAppendFsync('no');
    await bulkLoad(this.#ports, this.#shape.dataset);
    this.#isLoaded = true;
    if (this.isTorcRing) await converge();
    else if (this.contender.name === 'redis-wait') await waitForBothReplicas(this.#ports[0] as number);
    else if (this.contender.name === 'kvrocks-sync') await this.end('stop').then(() => this.start());
    if (isRedis) await this.#setAppendFsync('always');
  }

  /** Offers the load for `seconds`. With an `event`, starts it, and ends the load early when it is over. */
  async measure(seconds: number, event?: () => Promise<unknown>): Promise<Measurement> {
    const before = await this.#readCounters();
    const running = event?.();
    const outcome = await (this.#load as FixedRateLoad).run(seconds, running);
    const perRequest = increasePerOperation(before, await this.#readCounters(), outcome.requests);
    await running;
    return { ...outcome, perRequest };
  }

  /** Suspends the servers, so that their timers and background work do not disturb another contender. */
  suspend(): void {
    for (const server of this.#servers) server.signal('SIGSTOP');
  }

  resume(): void {
    for (const server of this.#servers) server.signal('SIGCONT');
  }

  /** Starts a fourth node in standby mode, and returns its address for `torc add`. */
  async startStandby(): Promise<string> {
    const [port = 0, peerPort = 0] = await freePorts(2);
    const ports = ['--port', `${port}`, '--peer-port', `${peerPort}`];
    const start = ['start', '--standby', '--node', 'n4', '--data', join(this.folder, 'n4'), ...ports];
    const args = [...nodeArgsOf(this.contender.torcMain as string), ...start];
    this.#servers.push(await startServer({ file: process.execPath, args, ready: /^torc forming/m, port }));
    return `127.0.0.1:${port}@${peerPort}`;
  }

  async runTorcCommand(words: readonly string[]): Promise<void> {
    await runTorcCommand(this.contender.torcMain as string, this.#ports[0] as number, words);
  }

  /** Ends the servers cleanly (`stop`) or at once (`kill`). */
  async end(how: 'stop' | 'kill'): Promise<void> {
    this.#load?.close();
    if (how === 'stop') this.resume();
    await Promise.all(this.#servers.splice(0).map((server) => server[how]()));
  }

  async #setAppendFsync(value: 'no' | 'always'): Promise<void> {
    for (const { port } of this.#servers) {
      using client = await RawRespClient.connect(port);
      const reply = await client.command('CONFIG', 'SET', 'appendfsync', value);
      if (reply !== 'OK') throw new Error(`CONFIG SET appendfsync ${value} returned ${replyToText(reply)}`);
    }
  }

  async #readCounters(): Promise<Counters> {
    const metrics = await Promise.all(this.#metricsPorts.map(readMetrics));
    return sumOf([...this.#servers.map(({ pid }) => readProcessCounters(pid)), ...metrics]);
  }

  async #planTorcNodes(main: string): Promise<readonly TorcNode[]> {
    const args = [...nodeArgsOf(main), 'start', '--port', '0', '--data', join(this.folder, 'n1')];
    const standalone: Program = { file: process.execPath, args, ready: /^torc ready resp=\S+:(\d+)/m };
    const layout = { sharded: this.contender.name === 'torc-sharded' };
    const programs = this.isTorcRing ? await ringNodeCommands(this.folder, main, layout) : [standalone];
    const metricsPorts = await freePorts(programs.length);
    return programs.map((program, n) => {
      const metricsPort = metricsPorts[n] as number;
      return { program: { ...program, args: [...program.args, '--metrics-port', `${metricsPort}`] }, metricsPort };
    });
  }
}

async function waitForBothReplicas(port: number): Promise<void> {
  using client = await RawRespClient.connect(port);
  // WAIT covers the writes up to this connection's last one.
  await client.command('SET', 'loaded', '');
  await client.command('WAIT', '2', '0');
}
