/**
 * Manages the processes of `torc dev`: starts the nodes that are not running yet, relays their output, and stops them.
 *
 * Output is buffered until all nodes are connected. A script that sees "torc ready" sends commands immediately, and a
 * ring rejects writes until its members are connected.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { MALLOC_LAUNCH_ENV, V8_LAUNCH_FLAGS } from '@torc/server/process/relaunch';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { liveHolderPid } from '@torc/server/directory/lock-holder';
import { PEER_PORT_OFFSET } from '@torc/server/settings/peer-list';
import { MembershipError, requireNotRemovedFromRing } from '@torc/server/join/peer-network';
import { DEFAULT_PORT } from '@torc/server/serve-defaults';
import { setExitCode } from '../exit.ts';
import { ReadOnlyDisk } from '../read-only-disk.ts';
import { printSuggestions } from '../suggestions.ts';
import { httpPortArgsForNode, type HttpFlags } from './dev-http.ts';
import { shardingArgsForNode, type ShardingFlags } from './dev-layouts.ts';
import type { DevNodeSettings } from './dev-settings.ts';

export interface DevFlags extends HttpFlags, ShardingFlags {
  readonly nodes: number;
  readonly shards: number;
  readonly data: string;
  readonly logLevel: string;
}

/** Time allowed for a clean shutdown before the nodes are killed. */
const STOP_MS = 10_000;

/** Maximum time for which the nodes' output is withheld while they connect to each other. */
const CONNECT_TIMEOUT_MS = 10_000;

/** How long to wait for a directory lock: the nodes of a killed `torc dev` may still be shutting down. */
const LOCK_WAIT_MS = 2000;
const POLL_MS = 50;

interface DevNode {
  readonly child: ChildProcess;
  readonly ended: Promise<void>;
  readonly lines: string[];
  isReady: boolean;
  isJoined: boolean;
  pageUrl?: string | undefined;
}

export class DevCluster {
  /** The path of the CLI's entry script, which is used to spawn the nodes. */
  readonly #main: string;
  readonly #flags: DevFlags;
  readonly #settings: DevNodeSettings;
  readonly #nodes: DevNode[] = [];
  #isShown = false;
  #isStopping = false;

  constructor(main: string, flags: DevFlags, settings: DevNodeSettings) {
    this.#main = main;
    this.#flags = flags;
    this.#settings = settings;
  }

  async run(): Promise<void> {
    const { nodes, port, shards, data } = this.#flags;
    const names = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
    const running = await runningAmong(names, data);
    if (running.size === nodes) {
      process.stderr.write(`torc: all ${nodes} nodes of ${data} are already running: use them, or stop them first\n`);
      return setExitCode(1);
    }
    for (const [name, pid] of running) {
      process.stderr.write(`torc: ${name} is already running as process ${pid}, and is not restarted\n`);
    }
    const hostOf = (i: number): string => (shards === 1 ? '' : `/host=h${Math.floor(i / shards) + 1}`);
    const peers = names.map((name, i) => `${name}=127.0.0.1:${port + i + PEER_PORT_OFFSET}${hostOf(i)}`).join(',');
    const directories = names.map((name) => join(data, name));
    const founding = ['--peers', peers, ...shardingArgsForNode(this.#flags, directories, peers)];
    const http = await Promise.all(names.map((_, i) => httpPortArgsForNode(this.#flags, i)));
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, () => this.#stop());
    for (const [i, name] of names.entries()) {
      if (wasRemoved(join(data, name)))
        process.stderr.write(`torc: ${name} was removed from the ring, and is not started\n`);
      else if (!running.has(name))
        this.#start(name, port + i, [...founding, ...(http[i] ?? []), ...(this.#settings.args[i] ?? [])]);
    }
    const late = setTimeout(() => this.#onConnectTimeout(), CONNECT_TIMEOUT_MS);
    await Promise.all(this.#nodes.map(({ ended }) => ended));
    clearTimeout(late);
  }

  #start(name: string, port: number, flags: readonly string[]): void {
    const { data, logLevel } = this.#flags;
    // The nodes stand in for separate machines, so `torc status` must not warn that they share one.
    const args = ['start', '--bootstrap', '--node', name, '--machine-id', 'off', '--port', String(port), ...flags];
    const child = spawn(
      process.execPath,
      [
        ...V8_LAUNCH_FLAGS,
        ...process.execArgv,
        this.#main,
        ...args,
        '--data',
        join(data, name),
        '--log-level',
        logLevel,
      ],
      // Spawn the node in its own process group, so that Ctrl-C reaches only the `torc dev` process, which then stops
      // the nodes.
      {
        stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
        detached: true,
        env: { ...MALLOC_LAUNCH_ENV, ...process.env, ...this.#settings.secrets },
      },
    );
    const ended = new Promise<void>((resolve) => {
      child.once('exit', (code, signal) => {
        this.#onExit(name, code, signal);
        resolve();
      });
    });
    const node: DevNode = { child, ended, lines: [], isReady: false, isJoined: false };
    this.#nodes.push(node);
    if (child.stdout !== null) createInterface(child.stdout).on('line', (line) => this.#onOutputLine(node, line));
  }

  #onOutputLine(node: DevNode, line: string): void {
    const isReady = line.startsWith('torc ready');
    const isJoined = line.startsWith('torc joined');
    node.isReady ||= isReady;
    node.isJoined ||= isJoined;
    node.pageUrl ??= /^torc http (\S+)/.exec(line)?.[1];
    if (!isJoined) node.lines.push(line);
    const areTogether = this.#nodes.every((one) => one.isReady && one.isJoined);
    if (areTogether || this.#isShown) this.#flushOutput();
    if (!areTogether || !(isReady || isJoined)) return;
    const { nodes, port } = this.#flags;
    process.stdout.write(`torc cluster ready nodes=${nodes} resp=127.0.0.1:${port}-${port + nodes - 1}\n`);
    this.#printSuggestions();
  }

  #onConnectTimeout(): void {
    if (this.#isShown) return;
    // Scripts search both output streams for the words of the ready line, so this notice must not quote them.
    process.stderr.write(
      'torc: the nodes are still connecting to each other: writes may fail until they are connected\n',
    );
    this.#flushOutput();
  }

  #flushOutput(): void {
    this.#isShown = true;
    for (const { lines } of this.#nodes) for (const line of lines.splice(0)) process.stdout.write(`${line}\n`);
  }

  #printSuggestions(): void {
    const { nodes, port } = this.#flags;
    const torc = process.env['TORC_HINTS'] === '1' ? 'npm run torc --' : 'torc';
    const other = port === DEFAULT_PORT ? '' : ` --port ${port}`;
    printSuggestions(
      [
        `redis-cli -p ${port} set greeting hello`,
        `redis-cli -p ${port + nodes - 1} get greeting`,
        `${torc} ring${other}`,
      ],
      this.#nodes.find(({ pageUrl }) => pageUrl !== undefined)?.pageUrl,
    );
  }

  #onExit(name: string, code: number | null, signal: NodeJS.Signals | null): void {
    if (code === 0 && (this.#isStopping || wasRemoved(join(this.#flags.data, name)))) return;
    process.stderr.write(`torc: ${name} exited with ${signal ?? `exit code ${code}`}\n`);
    setExitCode(1);
    // If a node exits with an error, such as a failed start, stop the others rather than run an incomplete ring.
    if (code !== 0 && signal === null && !this.#isStopping) this.#stop();
  }

  #stop(): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    for (const { child } of this.#nodes) child.kill('SIGTERM');
    setTimeout(() => {
      for (const { child } of this.#nodes) child.kill('SIGKILL');
    }, STOP_MS).unref();
  }
}

/**
 * Whether the data directory belongs to a node that was removed from the ring. Other problems with the directory are
 * ignored; the node reports those when it starts.
 */
function wasRemoved(directory: string): boolean {
  try {
    requireNotRemovedFromRing(new ReadOnlyDisk(directory));
    return false;
  } catch (error) {
    return error instanceof MembershipError;
  }
}

/** Returns the process ids, by node name, of the nodes whose directories are still locked after `LOCK_WAIT_MS`. */
async function runningAmong(names: readonly string[], data: string): Promise<ReadonlyMap<string, number>> {
  const deadline = performance.now() + LOCK_WAIT_MS;
  for (;;) {
    const running = new Map<string, number>();
    for (const name of names) {
      const pid = liveHolderPid(join(data, name));
      if (pid !== undefined) running.set(name, pid);
    }
    if (running.size === 0 || performance.now() >= deadline) return running;
    await sleep(POLL_MS);
  }
}
