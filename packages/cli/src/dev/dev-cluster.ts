/**
 * Manages the processes of `torc dev`: starts the nodes that are not running yet, relays their output, and stops them.
 *
 * Output is buffered until all nodes are connected. A script that sees "torc ready" sends commands immediately, and a
 * ring rejects writes until its members are connected.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import process from 'node:process';
import { MALLOC_LAUNCH_ENV, V8_LAUNCH_FLAGS } from '@torc/server/process/relaunch';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { liveHolderPid } from '@torc/server/directory/lock-holder';
import { MembershipError, requireNotRemovedFromRing } from '@torc/server/join/peer-network';
import { DEFAULT_PORT } from '@torc/server/serve-defaults';
import { setExitCode } from '../exit.ts';
import { ReadOnlyDisk } from '../read-only-disk.ts';
import { printSuggestions } from '../suggestions.ts';
import { httpPortArgsForNode, type HttpFlags } from './dev-http.ts';
import { shardingArgsForNode, type ShardingFlags } from './dev-layouts.ts';
import { type DevMember, type DevRing, type DevRingFlags, foundersOf } from './dev-members.ts';
import type { DevNodeSettings } from './dev-settings.ts';

export interface DevFlags extends DevRingFlags, HttpFlags, ShardingFlags {
  readonly shards: number;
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
  readonly #ring: DevRing;
  readonly #settings: DevNodeSettings;
  readonly #nodes: DevNode[] = [];
  #isShown = false;
  #isStopping = false;

  constructor(main: string, flags: DevFlags, ring: DevRing, settings: DevNodeSettings) {
    this.#main = main;
    this.#flags = flags;
    this.#ring = ring;
    this.#settings = settings;
  }

  async run(): Promise<void> {
    const { data } = this.#flags;
    const { members, removed, missing } = this.#ring;
    for (const name of removed)
      process.stderr.write(`torc: ${name} was removed from the ring or never joined it, and is not started\n`);
    for (const name of missing) {
      process.stderr.write(
        `torc: ${name} is a member, but its directory is not in ${data}: start it with torc start, or remove it with torc remove\n`,
      );
    }
    if (members.length === 0) return setExitCode(1);
    const running = await runningAmong(members);
    if (running.size === members.length) {
      process.stderr.write(
        `torc: all ${members.length} nodes of ${data} are already running: use them, or stop them first\n`,
      );
      return setExitCode(1);
    }
    for (const [name, pid] of running) {
      process.stderr.write(`torc: ${name} is already running as process ${pid}, and is not restarted\n`);
    }
    const http = await Promise.all(members.map(({ index }) => httpPortArgsForNode(this.#flags, index)));
    const ringArgs = members.map((member) => this.#ringArgsOf(member));
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, () => this.#stop());
    for (const [at, member] of members.entries()) {
      if (running.has(member.name)) continue;
      this.#start(
        member,
        [ringArgs, http, this.#settings.args].flatMap((args) => args[at] ?? []),
      );
    }
    const late = setTimeout(() => this.#onConnectTimeout(), CONNECT_TIMEOUT_MS);
    await Promise.all(this.#nodes.map(({ ended }) => ended));
    clearTimeout(late);
  }

  #ringArgsOf({ name, index, peerPort }: DevMember): string[] {
    const { nodes, shards } = this.#flags;
    const founders = foundersOf(this.#flags);
    const hostOf = (at: number): string => (shards === 1 ? '' : `/host=h${Math.floor(at / shards) + 1}`);
    const peers = founders.map((one) => `${one.name}=127.0.0.1:${one.peerPort}${hostOf(one.index)}`).join(',');
    const directories = founders.map(({ directory }) => directory);
    const founding = ['--bootstrap', '--peers', peers, ...shardingArgsForNode(this.#flags, directories, peers)];
    if (index < nodes) return founding;
    // An added member reads its ring from its directory. Unlike `--standby`, `--join-unlisted` accepts `--partitions`
    // and `--bucket`, but it needs a name that the list lacks.
    const joining = founders.some((one) => one.name === name) ? ['--standby'] : [...founding, '--join-unlisted'];
    return [...joining, '--peer-port', String(peerPort)];
  }

  #start(member: DevMember, flags: readonly string[]): void {
    const { name, respPort, directory } = member;
    const { logLevel } = this.#flags;
    // The nodes stand in for separate machines, so `torc status` must not warn that they share one.
    const args = ['start', '--node', name, '--machine-id', 'off', '--port', String(respPort), ...flags];
    const child = spawn(
      process.execPath,
      [...V8_LAUNCH_FLAGS, ...process.execArgv, this.#main, ...args, '--data', directory, '--log-level', logLevel],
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
        this.#onExit(member, code, signal);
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
    const ports = this.#ring.members.map(({ respPort }) => respPort).sort((a, b) => a - b);
    process.stdout.write(`torc cluster ready nodes=${ports.length} resp=127.0.0.1:${portRangesText(ports)}\n`);
    this.#printSuggestions(ports);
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

  #printSuggestions(ports: readonly number[]): void {
    const [port] = ports;
    const torc = process.env['TORC_HINTS'] === '1' ? 'npm run torc --' : 'torc';
    const other = port === DEFAULT_PORT ? '' : ` --port ${port}`;
    printSuggestions(
      [`redis-cli -p ${port} set greeting hello`, `redis-cli -p ${ports.at(-1)} get greeting`, `${torc} ring${other}`],
      this.#nodes.find(({ pageUrl }) => pageUrl !== undefined)?.pageUrl,
    );
  }

  #onExit({ name, directory }: DevMember, code: number | null, signal: NodeJS.Signals | null): void {
    if (code === 0 && (this.#isStopping || wasRemoved(directory))) return;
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

/** Formats ascending ports, such as `7379-7380,7382-7382`. */
function portRangesText(ports: readonly number[]): string {
  const lasts = ports.filter((port) => !ports.includes(port + 1));
  return ports
    .filter((port) => !ports.includes(port - 1))
    .map((first, at) => `${first}-${lasts[at]}`)
    .join(',');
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
async function runningAmong(members: readonly DevMember[]): Promise<ReadonlyMap<string, number>> {
  const deadline = performance.now() + LOCK_WAIT_MS;
  for (;;) {
    const running = new Map<string, number>();
    for (const { name, directory } of members) {
      const pid = liveHolderPid(directory);
      if (pid !== undefined) running.set(name, pid);
    }
    if (running.size === 0 || performance.now() >= deadline) return running;
    await sleep(POLL_MS);
  }
}
