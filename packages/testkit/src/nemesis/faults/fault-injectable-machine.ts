/**
 * One node of a fault injection test, with its process, disk and clock. The node's folder contains:
 * - `log`: the output of the node's process, across all restarts.
 * - `disk/data`: the node's data directory.
 * - The control files through which the test injects faults into the process (see `preload.ts`).
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { errorCodeOf } from '@torc/server/process/error-code';
import type { NodeStatus } from '@torc/server/status';
import { launchCommandFor } from '../../processes/launch.ts';
import { RawRespClient } from '../../clients/raw-client.ts';
import { until } from '../../until.ts';
import type { ProxiedNetwork } from './network.ts';
import { FillableTmpfs } from './fillable-tmpfs.ts';

const READY_MS = 120_000;
const EXIT_MS = 60_000;
const KEPT_CHARS = 16 * 1024;
const PRELOAD = new URL('preload.ts', import.meta.url).href;

export interface FaultInjectableMachineOptions {
  /** The node's index in the ring, starting at 0. */
  readonly index: number;
  readonly name: string;
  readonly port: number;
  readonly folder: string;
  readonly flags: readonly string[];
  readonly hasSmallDisk: boolean;
}

/** A time in which a node's event loop ran no timers. Little CPU time means that it waited for a core or a disk. */
export interface EventLoopPause {
  /** In ms since 1970. */
  readonly endMs: number;
  readonly ms: number;
  /** The CPU time of the main thread. */
  readonly cpuMs: number;
}

export class FaultInjectableMachine {
  readonly index: number;
  readonly name: string;
  readonly port: number;
  readonly folder: string;
  readonly data: string;
  readonly disk: FillableTmpfs | undefined;
  /** One entry for each time that the process exited unexpectedly or did not stop cleanly. */
  readonly crashes: string[] = [];
  readonly #flags: readonly string[];
  readonly #network: ProxiedNetwork;
  /** The times from each launch until the node was ready, in ms since 1970. */
  readonly #starts: { readonly fromMs: number; toMs: number }[] = [];
  #child: ChildProcess | undefined;
  #isEnding = false;

  constructor(
    network: ProxiedNetwork,
    { index, name, port, folder, flags, hasSmallDisk }: FaultInjectableMachineOptions,
  ) {
    this.index = index;
    this.name = name;
    this.port = port;
    this.folder = folder;
    this.data = join(folder, 'disk', 'data');
    this.#flags = flags;
    this.#network = network;
    mkdirSync(join(folder, 'disk'), { recursive: true });
    this.disk = hasSmallDisk ? new FillableTmpfs(join(folder, 'disk')) : undefined;
    writeFileSync(join(folder, 'routes'), JSON.stringify(network.routesOf(index)));
    writeFileSync(join(folder, 'pauses'), '');
    this.setClock(0);
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** Starts the node's process, and resolves when the node is ready to serve. */
  async start(): Promise<void> {
    const { file, args, cwd, ready } = await launchCommandFor(this.data, this.#flags);
    const start = { fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY };
    this.#starts.push(start);
    // The compile cache speeds up restarts.
    const env = {
      NODE_COMPILE_CACHE: join(this.folder, '..', 'compiled'),
      ...process.env,
      NEMESIS_CONTROL: this.folder,
    };
    const child = spawn(file, ['--import', PRELOAD, ...args], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    this.#isEnding = false;
    let output = '';
    let isReady = false;
    const keep = (chunk: Buffer): void => {
      appendFileSync(join(this.folder, 'log'), chunk);
      output = output.slice(-KEPT_CHARS) + chunk.toString();
      isReady ||= ready.test(output);
    };
    child.stdout.on('data', keep);
    child.stderr.on('data', keep);
    child.on('close', (code, signal) => {
      this.#child = undefined;
      this.#network.down(this.index);
      const isClean = this.#isEnding && (code === 0 || signal === 'SIGKILL');
      if (!isClean) this.crashes.push(`${this.name} ended with ${signal ?? code}: ${output.slice(-1500)}`);
    });
    await this.#network.up(this.index);
    await until(`${this.name} is ready`, READY_MS, () => {
      if (!this.isRunning) throw new Error(`${this.name} ended before it was ready: ${output.slice(-1500)}`);
      return isReady;
    });
    start.toMs = Date.now();
  }

  /** Sends the signal to the node's process, and waits for it to exit. Resolves to false if it had already exited. */
  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<boolean> {
    const child = this.#child;
    if (child === undefined) return false;
    this.#isEnding = true;
    const timer = setTimeout(() => {
      this.crashes.push(`${this.name} did not stop within ${EXIT_MS} ms`);
      child.kill('SIGKILL');
    }, EXIT_MS);
    child.kill(signal);
    await once(child, 'close');
    clearTimeout(timer);
    return true;
  }

  /** Returns false if the process has exited. */
  signal(signal: 'SIGSTOP' | 'SIGCONT' | 'SIGKILL'): boolean {
    return this.#child?.kill(signal) ?? false;
  }

  setClock(offsetMs: number): void {
    writeFileSync(join(this.folder, 'clock.new'), String(offsetMs));
    renameSync(join(this.folder, 'clock.new'), join(this.folder, 'clock'));
  }

  /** Makes the node suspend itself with SIGSTOP right after its next write to a data file. */
  armStall(): void {
    writeFileSync(join(this.folder, 'stall'), '');
  }

  get isStallArmed(): boolean {
    return existsSync(join(this.folder, 'stall'));
  }

  /**
   * Cancels `armStall`. Returns false if the node has already stalled. The node and this method both try to remove the
   * `stall` file and only one can succeed, so there is no race.
   */
  disarmStall(): boolean {
    try {
      unlinkSync(join(this.folder, 'stall'));
      return true;
    } catch (error) {
      if (errorCodeOf(error) !== 'ENOENT') throw error;
      return false;
    }
  }

  /** The node's pauses of at least 200 ms, across all restarts. Injected stalls are among them, but starts are not. */
  pauses(): EventLoopPause[] {
    const lines = readFileSync(join(this.folder, 'pauses'), 'utf8').split('\n').slice(0, -1);
    const pauses = lines.map((line) => {
      const [endMs = 0, ms = 0, cpuMs = 0] = line.split(' ').map(Number);
      return { endMs, ms, cpuMs };
    });
    const isStart = ({ endMs, ms }: EventLoopPause): boolean =>
      this.#starts.some(({ fromMs, toMs }) => endMs - ms >= fromMs && endMs - ms <= toMs);
    return pauses.filter((pause) => !isStart(pause));
  }

  /** Queries the node with TORC.STATUS. Resolves to `undefined` if the query fails. */
  async status(): Promise<NodeStatus | undefined> {
    try {
      using client = await RawRespClient.connect(this.port);
      const reply = await client.command('TORC.STATUS');
      return Buffer.isBuffer(reply) ? (JSON.parse(reply.toString()) as NodeStatus) : undefined;
    } catch {
      return undefined;
    }
  }

  /** Kills the process and unmounts its disk. With `keepsData`, the data is moved to `data` in the node's folder. */
  async remove(keepsData: boolean): Promise<void> {
    await this.end('SIGKILL');
    if (keepsData && existsSync(this.data)) {
      if (this.disk === undefined) renameSync(this.data, join(this.folder, 'data'));
      else cpSync(this.data, join(this.folder, 'data'), { recursive: true });
    }
    this.disk?.[Symbol.dispose]();
  }
}
