/**
 * A Torc node as a child process, for tests that need real sockets, real files or a real `kill -9`.
 *
 * 1. The data folder outlives the process: `restart` starts a new process on the same data.
 * 2. Every wait has a deadline, and errors include the output of the process.
 * 3. Processes are killed through their own handles, even when the test run ends early.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { awaitOutput } from './await-output.ts';
import { launchCommandFor, REPOSITORY_ROOT, type LaunchCommand } from './launch.ts';

const exitLimitMs = 60_000;
const keptOutputChars = 64 * 1024;
const running = new Set<ChildProcess>();

process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export class TorcProcess implements AsyncDisposable {
  readonly folder: string;
  #flags: readonly string[];
  #checkout = REPOSITORY_ROOT;
  #run: Run;

  private constructor(folder: string, flags: readonly string[], run: Run) {
    this.folder = folder;
    this.#flags = flags;
    this.#run = run;
  }

  /**
   * Starts a node on an empty folder and waits until it is ready. `flags` are passed to `torc start`, on restarts too.
   */
  static async start(...flags: readonly string[]): Promise<TorcProcess> {
    const node = await TorcProcess.begin(...flags);
    await node.ready();
    return node;
  }

  /** Like `start`, with a limit on open files. */
  static async startLimited(openFiles: number, ...flags: readonly string[]): Promise<TorcProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    const launch = await launchCommandFor(folder, flags);
    const args = ['-c', `ulimit -n ${openFiles}; exec "$0" "$@"`, launch.file, ...launch.args];
    const node = new TorcProcess(folder, flags, new Run({ ...launch, file: 'sh', args }));
    await node.ready();
    return node;
  }

  /** Starts a node on a copy of a data directory, without waiting until it is ready. */
  static async beginOn(directory: string, ...flags: readonly string[]): Promise<TorcProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    await cp(directory, folder, { recursive: true });
    return new TorcProcess(folder, flags, new Run(await launchCommandFor(folder, flags)));
  }

  /** Like `start`, on a copy of a data directory. */
  static async startOn(directory: string, ...flags: readonly string[]): Promise<TorcProcess> {
    const node = await TorcProcess.beginOn(directory, ...flags);
    await node.ready();
    return node;
  }

  /** Like `start`, but does not wait until the node is ready. */
  static begin(...flags: readonly string[]): Promise<TorcProcess> {
    return TorcProcess.beginRelease(REPOSITORY_ROOT, ...flags);
  }

  /** Like `begin`, but runs the release in another checkout. Restarts use that release until `upgrade`. */
  static async beginRelease(checkout: string, ...flags: readonly string[]): Promise<TorcProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    const node = new TorcProcess(folder, flags, new Run(await launchCommandFor(folder, flags, checkout)));
    node.#checkout = checkout;
    return node;
  }

  /** Waits until the node is ready. Rejects if it exits first. */
  async ready(): Promise<void> {
    await this.#run.ready();
  }

  /**
   * Waits until the node is listening on its port. This can be much earlier than `ready`: a ring member that cannot
   * reach its peers takes another ten seconds to become ready.
   */
  async listening(): Promise<void> {
    this.#run.port = Number((await this.waitForOutput(/"event":"ready".*?"port":(\d+)\D/))[1]);
  }

  /** Waits until the output matches. Rejects if the process exits first. */
  waitForOutput(wanted: RegExp): Promise<RegExpExecArray> {
    return this.#run.waitForOutput(wanted);
  }

  /** The value of `--node`, or `standalone`. */
  get name(): string {
    return this.#flag('--node') ?? 'standalone';
  }

  /** The flags of `torc start`, except `--data`. */
  get flags(): readonly string[] {
    return this.#flags;
  }

  /** Without `--port`, this is 0 until the node is listening. */
  get port(): number {
    return this.#run.port || Number(this.#flag('--port') ?? 0);
  }

  get pid(): number {
    return this.#run.child.pid ?? 0;
  }

  /** The last 64 KiB of stdout and stderr, combined. */
  get output(): string {
    return this.#run.output;
  }

  get isRunning(): boolean {
    return this.#run.isRunning;
  }

  /** Whether the process is running, and `ready` or `listening` has resolved. */
  get isServing(): boolean {
    return this.isRunning && this.#run.port > 0;
  }

  /** The name of the signal that ended the process, or else its exit code. Null while the process is running. */
  get exitStatus(): number | string | null {
    const { exitCode, signalCode } = this.#run.child;
    return signalCode ?? exitCode;
  }

  /** Sends SIGKILL, and resolves when the process has exited. */
  async kill(): Promise<void> {
    await this.#run.end('SIGKILL');
  }

  /** Waits for the process to exit on its own, and resolves to the exit code. */
  async ended(): Promise<number | null> {
    await this.#run.gone;
    return this.#run.child.exitCode;
  }

  /** Sends SIGTERM, and resolves to the exit code. */
  async stop(): Promise<number | null> {
    return this.#run.end('SIGTERM');
  }

  /**
   * Starts a new process on the same folder and waits until it is ready. The old one must have exited. The port
   * changes.
   */
  async restart(): Promise<void> {
    await this.beginRestart();
    await this.ready();
  }

  /** Like `restart`, but switches to the code of this checkout. */
  async upgrade(): Promise<void> {
    await this.restartRelease(REPOSITORY_ROOT);
  }

  /** Like `restart`, with the release in another checkout. */
  async restartRelease(checkout: string): Promise<void> {
    this.#checkout = checkout;
    await this.restart();
  }

  /** Stops the node, and restarts it with new flags, which later restarts keep. */
  async restartWith(...flags: readonly string[]): Promise<void> {
    await this.stop();
    this.#flags = flags;
    await this.restart();
  }

  /** Kills the node and empties its data folder, as if its disk had been replaced. */
  async wipe(): Promise<void> {
    await this.kill();
    for (const name of await readdir(this.folder)) await rm(join(this.folder, name), { recursive: true });
  }

  /** Like `restart`, but does not wait until the node is ready. */
  async beginRestart(): Promise<void> {
    if (this.isRunning) throw new Error('restart: the process is still running');
    this.#run = new Run(await launchCommandFor(this.folder, this.#flags, this.#checkout));
  }

  /** Starts a process on the same folder and kills it `afterMs` later, whether it was ready by then or not. */
  async startAndKill(afterMs: number): Promise<void> {
    if (this.isRunning) throw new Error('startAndKill: the process is still running');
    const run = new Run(await launchCommandFor(this.folder, this.#flags, this.#checkout));
    const timer = setTimeout(() => run.child.kill('SIGKILL'), afterMs);
    await run.gone;
    clearTimeout(timer);
    if (run.child.signalCode !== 'SIGKILL') throw run.wrong('exited unexpectedly during startup');
  }

  /** Kills the process and removes its data. Use it in an `after` hook. */
  async remove(): Promise<void> {
    await this.kill();
    await rm(this.folder, { recursive: true, force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.remove();
  }

  #flag(name: string): string | undefined {
    const at = this.#flags.lastIndexOf(name);
    return at < 0 ? undefined : this.#flags[at + 1];
  }
}

class Run {
  readonly child: ChildProcess;
  /** Resolves when the process has exited and all its output has been read. */
  readonly gone: Promise<unknown>;
  output = '';
  port = 0;
  readonly #launch: LaunchCommand;

  constructor(launch: LaunchCommand) {
    this.#launch = launch;
    const env = { ...process.env, ...launch.env };
    const child = spawn(launch.file, launch.args, { cwd: launch.cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.child = child;
    running.add(child);
    this.gone = once(child, 'close').finally(() => running.delete(child));
    const keep = (chunk: Buffer): void => {
      this.output = (this.output + chunk.toString('utf8')).slice(-keptOutputChars);
    };
    child.stdout.on('data', keep);
    child.stderr.on('data', keep);
  }

  async ready(): Promise<void> {
    const { port, ready } = this.#launch;
    const match = await this.waitForOutput(ready);
    this.port = port ?? Number(match[1]);
  }

  waitForOutput(wanted: RegExp): Promise<RegExpExecArray> {
    return awaitOutput(
      wanted,
      () => this.output,
      () => !running.has(this.child),
    );
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<number | null> {
    if (this.isRunning) this.child.kill(signal);
    const timer = setTimeout(() => this.child.kill('SIGKILL'), exitLimitMs);
    await this.gone;
    clearTimeout(timer);
    return this.child.exitCode;
  }

  wrong(what: string): Error {
    const { file, args } = this.#launch;
    return new Error(`${[file, ...args].join(' ')}\n${what}; it printed:\n${this.output}`);
  }
}
