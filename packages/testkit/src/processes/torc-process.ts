/**
 * A Torc node as a child process, for tests that need the real thing: real sockets, real files, a real `kill -9`.
 *
 * 1. The data folder outlives the process: `restart` starts the next process on what the last one left.
 * 2. Every wait has a deadline, and an error carries what the process printed.
 * 3. Processes are ended by their own handle, also when the test run ends early.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { awaitOutput } from './await-output.ts';
import { launchIn, THIS_CHECKOUT, type Launch } from './launch.ts';

const exitLimitMs = 60_000;
const keptOutputChars = 64 * 1024;
const running = new Set<ChildProcess>();

process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export class TorcProcess implements AsyncDisposable {
  readonly folder: string;
  #flags: readonly string[];
  #checkout = THIS_CHECKOUT;
  #run: Run;

  private constructor(folder: string, flags: readonly string[], run: Run) {
    this.folder = folder;
    this.#flags = flags;
    this.#run = run;
  }

  /** Starts a node on an empty folder and waits until it serves. `flags` are those of `torc start`, at every start. */
  static start(...flags: readonly string[]): Promise<TorcProcess> {
    return TorcProcess.startRelease(THIS_CHECKOUT, ...flags);
  }

  /** As `start`, of the release in another checkout. Restarts use that release until `upgrade`. */
  static async startRelease(checkout: string, ...flags: readonly string[]): Promise<TorcProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    const node = new TorcProcess(folder, flags, new Run(await launchIn(folder, flags, checkout)));
    node.#checkout = checkout;
    await node.ready();
    return node;
  }

  /** As `start`, of a process that may have so many files open. */
  static async startLimited(openFiles: number, ...flags: readonly string[]): Promise<TorcProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    const launch = await launchIn(folder, flags);
    const args = ['-c', `ulimit -n ${openFiles}; exec "$0" "$@"`, launch.file, ...launch.args];
    const node = new TorcProcess(folder, flags, new Run({ ...launch, file: 'sh', args }));
    await node.ready();
    return node;
  }

  /** As `begin`, on a copy of a directory. */
  static async beginOn(directory: string, ...flags: readonly string[]): Promise<TorcProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    await cp(directory, folder, { recursive: true });
    return new TorcProcess(folder, flags, new Run(await launchIn(folder, flags)));
  }

  /** As `start`, on a copy of a directory. */
  static async startOn(directory: string, ...flags: readonly string[]): Promise<TorcProcess> {
    const node = await TorcProcess.beginOn(directory, ...flags);
    await node.ready();
    return node;
  }

  /** As `start`, and does not wait. */
  static async begin(...flags: readonly string[]): Promise<TorcProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    return new TorcProcess(folder, flags, new Run(await launchIn(folder, flags)));
  }

  /** Once it serves. Rejects when it ends before. */
  async ready(): Promise<void> {
    await this.#run.ready();
  }

  /** Once it listens. A member that cannot reach its peers becomes `ready` only ten seconds later. */
  async listening(): Promise<void> {
    this.#run.port = Number((await this.says(/"event":"ready".*?"port":(\d+)\D/))[1]);
  }

  /** Waits until the output matches. Rejects if the process exits first. */
  says(wanted: RegExp): Promise<RegExpExecArray> {
    return this.#run.says(wanted);
  }

  get port(): number {
    return this.#run.port;
  }

  get pid(): number {
    return this.#run.child.pid ?? 0;
  }

  /** What the process printed, both streams, its last 64 KiB. */
  get output(): string {
    return this.#run.output;
  }

  get isRunning(): boolean {
    return this.#run.isRunning;
  }

  /** How it ended: its exit code, or the signal that ended it. */
  get ending(): number | string | null {
    const { exitCode, signalCode } = this.#run.child;
    return signalCode ?? exitCode;
  }

  /** `kill -9`. Resolves when the process is gone. */
  async kill(): Promise<void> {
    await this.#run.end('SIGKILL');
  }

  /** Resolves with the exit code when the process ends by itself. */
  async ended(): Promise<number | null> {
    await this.#run.gone;
    return this.#run.child.exitCode;
  }

  /** SIGTERM. Resolves with the exit code. */
  async stop(): Promise<number | null> {
    return this.#run.end('SIGTERM');
  }

  /** The next process on the same folder, once it serves. The one before has to be gone. The port changes. */
  async restart(): Promise<void> {
    await this.beginAgain();
    await this.ready();
  }

  /** As `restart`, with the code of this checkout from now on. */
  async upgrade(): Promise<void> {
    this.#checkout = THIS_CHECKOUT;
    await this.restart();
  }

  /** Stops the node, and starts it with other flags from now on. */
  async restartWith(...flags: readonly string[]): Promise<void> {
    await this.stop();
    this.#flags = flags;
    await this.restart();
  }

  /** As `restart`, and does not wait. */
  async beginAgain(): Promise<void> {
    if (this.isRunning) throw new Error('restart: the process still runs');
    this.#run = new Run(await launchIn(this.folder, this.#flags, this.#checkout));
  }

  /** Starts a process on the same folder and kills it `afterMs` later, whether it was ready by then or not. */
  async startAndKill(afterMs: number): Promise<void> {
    if (this.isRunning) throw new Error('startAndKill: the process still runs');
    const run = new Run(await launchIn(this.folder, this.#flags, this.#checkout));
    const timer = setTimeout(() => run.child.kill('SIGKILL'), afterMs);
    await run.gone;
    clearTimeout(timer);
    if (run.child.signalCode !== 'SIGKILL') throw run.wrong('ended by itself while it was starting');
  }

  /** Ends the process and removes its data. For `after`. */
  async remove(): Promise<void> {
    await this.kill();
    await rm(this.folder, { recursive: true, force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.remove();
  }
}

class Run {
  readonly child: ChildProcess;
  /** The process has ended, and all its output has been read. */
  readonly gone: Promise<unknown>;
  output = '';
  port = 0;
  readonly #launch: Launch;

  constructor(launch: Launch) {
    this.#launch = launch;
    const child = spawn(launch.file, launch.args, { cwd: launch.cwd, stdio: ['ignore', 'pipe', 'pipe'] });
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
    const match = await this.says(ready);
    this.port = port ?? Number(match[1]);
  }

  says(wanted: RegExp): Promise<RegExpExecArray> {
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
