/**
 * Runs a shell command that starts nodes, waits until they are ready, and later stops every process that it started.
 */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const LIMIT_MS = 120_000;

function readyLineOf(line: string): RegExp {
  if (line.includes(' --standby')) return /^torc forming/m;
  return /npm start| dev /.test(line) ? /^torc cluster ready/m : /^torc ready/m;
}

export class ServerCommand {
  readonly #child: ChildProcess;
  readonly #ready: Promise<void>;
  #output = '';

  constructor(place: TorcShellSandbox, line: string, port: number) {
    // Use a separate process group, because npm and shells do not forward signals.
    const env = place.environment(port);
    this.#child = spawn('bash', ['-c', line], { cwd: place.folder, env, detached: true });
    const readyLine = readyLineOf(line);
    this.#ready = new Promise((resolve, reject) => {
      const late = setTimeout(() => reject(new Error(`${line}\nwas not ready in time:\n${this.#output}`)), LIMIT_MS);
      const look = (chunk: Buffer): void => {
        this.#output += chunk.toString('utf8');
        if (!readyLine.test(this.#output)) return;
        clearTimeout(late);
        resolve();
      };
      this.#child.stdout?.on('data', look);
      this.#child.stderr?.on('data', look);
      this.#child.once('exit', () => reject(new Error(`${line}\nended:\n${this.#output}`)));
    });
    this.#ready.catch(() => undefined);
  }

  ready(): Promise<void> {
    return this.#ready;
  }

  async stop(): Promise<void> {
    const { pid, exitCode, signalCode } = this.#child;
    if (pid === undefined || exitCode !== null || signalCode !== null) return;
    const ended = once(this.#child, 'close');
    process.kill(-pid, 'SIGTERM');
    await ended;
    assert.match(this.#output, /torc/);
  }
}
