/**
 * Runs Torc as a user would: `torc start` and `torc dev` as processes, and shell commands with `torc` on the PATH. All
 * processes are ended when the test ends.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { awaitOutput } from './await-output.ts';
import { freePortRange } from './free-ports.ts';
import { torcArgs, torcShellCommand } from './torc-command.ts';

const LIMIT_MS = 120_000;

const started = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of started) child.kill('SIGKILL');
});

export interface ShellResult {
  readonly code: number | null;
  readonly out: Buffer;
  readonly text: string;
  readonly err: string;
}

/** A temporary folder in which shells have `torc` on their PATH. */
export class TorcShellSandbox {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'torc-cli-'));
  readonly #running: TorcCliProcess[] = [];

  constructor() {
    writeFileSync(join(this.folder, 'torc'), `#!/bin/sh\n${torcShellCommand()}\n`, { mode: 0o755 });
  }

  /** Runs a command line in bash. Any `torc` command in it connects to the node at `port`. */
  async sh(line: string, port: number = 1, environment: Readonly<Record<string, string>> = {}): Promise<ShellResult> {
    const env = { ...this.environment(port), ...environment };
    const child = spawn('bash', ['-c', line], { cwd: this.folder, env, stdio: ['ignore', 'pipe', 'pipe'] });
    started.add(child);
    const [out, err]: Buffer[][] = [[], []];
    child.stdout.on('data', (chunk: Buffer) => out?.push(chunk));
    child.stderr.on('data', (chunk: Buffer) => err?.push(chunk));
    const timer = setTimeout(() => child.kill('SIGKILL'), LIMIT_MS);
    await once(child, 'close');
    clearTimeout(timer);
    started.delete(child);
    const all = Buffer.concat(out ?? []);
    return {
      code: child.exitCode,
      out: all,
      text: all.toString('utf8'),
      err: Buffer.concat(err ?? []).toString('utf8'),
    };
  }

  /** The environment for shell commands, in which `torc` is on the PATH and connects to `port`. */
  environment(port: number): NodeJS.ProcessEnv {
    const PATH = `${this.folder}${delimiter}${process.env['PATH'] ?? ''}`;
    return { ...process.env, PATH, TORC_PORT: String(port) };
  }

  /** Starts `torc ARGS`, and waits until its output matches `wanted`. */
  async start(wanted: RegExp, ...args: readonly string[]): Promise<TorcCliProcess> {
    const running = new TorcCliProcess(this.folder, args);
    this.#running.push(running);
    await running.waitForOutput(wanted);
    return running;
  }

  /** Starts a standalone node, and returns its port. */
  async node(...args: readonly string[]): Promise<number> {
    const ready = /^torc ready resp=\S+:(\d+)/m;
    const data = join(this.folder, `node-${this.#running.length}`);
    const running = await this.start(ready, 'start', '--port', '0', '--data', data, ...args);
    return Number(ready.exec(running.output)?.[1]);
  }

  /** Starts a ring of three nodes, and returns the first node's port. `args` are passed to `torc dev`. */
  async ring(...args: readonly string[]): Promise<number> {
    const port = await freePortRange(3);
    const data = join(this.folder, 'ring');
    await this.start(/^torc cluster ready/m, 'dev', '--port', String(port), '--data', data, ...args);
    return port;
  }

  async remove(): Promise<void> {
    await Promise.all(this.#running.map((running) => running.stop()));
    rmSync(this.folder, { recursive: true, force: true });
  }
}

export class TorcCliProcess {
  readonly child: ChildProcess;
  /** Resolves to the exit code once the process has exited and all its output has been read. */
  readonly ended: Promise<number | null>;
  output = '';

  constructor(cwd: string, args: readonly string[]) {
    this.child = spawn(process.execPath, torcArgs(...args), { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
    started.add(this.child);
    this.ended = once(this.child, 'close').then(() => {
      started.delete(this.child);
      return this.child.exitCode;
    });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.output += chunk.toString('utf8');
      });
    }
  }

  async waitForOutput(wanted: RegExp): Promise<void> {
    await awaitOutput(
      wanted,
      () => this.output,
      () => !started.has(this.child),
    );
  }

  /** Sends SIGTERM, and resolves to the exit code. */
  stop(): Promise<number | null> {
    this.child.kill('SIGTERM');
    return this.ended;
  }
}
