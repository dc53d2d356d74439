/**
 * The provider `command`: runs two operator-supplied programs to start and stop nodes. They can only be set in the
 * policy file. They run without a shell, and receive the node's name and, for a start, the address to join.
 */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import process from 'node:process';
import { type ManagedNode, type NodeProvider, ProviderError } from '@torc/control/autoscale/provider';
import { errorCodeOf, fallbackOnCodes } from '../process/error-code.ts';
import { childEnvironment } from '../process/child-environment.ts';

/** How much of the end of a failed program's standard error is shown. */
const SHOWN_CHARS = 500;
/**
 * How long to keep reading a start or stop program's standard error after the program exits. The wait is limited
 * because a node that the program started may inherit the pipe and keep it open.
 */
const STDERR_GRACE_MS = 100;

export interface ExternalCommandSettings {
  readonly kind: 'command';
  readonly prefix: string;
  /** The absolute paths of the programs that start and stop a node. */
  readonly start: string;
  readonly stop: string;
  readonly timeoutMs: number;
}

export class ExternalCommandNodeProvider implements NodeProvider {
  readonly prefix: string;
  readonly firstNumber = 1;
  readonly #settings: ExternalCommandSettings;
  readonly #seed: string;

  /** `seed` is this member's address, in the form that `--join` accepts. */
  constructor(settings: ExternalCommandSettings, seed: string) {
    this.prefix = settings.prefix;
    this.#settings = settings;
    this.#seed = seed;
  }

  start({ name }: ManagedNode): Promise<void> {
    return run(this.#settings.start, [name, this.#seed], this.#settings.timeoutMs);
  }

  stop({ name }: ManagedNode): Promise<void> {
    return run(this.#settings.stop, [name], this.#settings.timeoutMs);
  }
}

function run(program: string, args: readonly string[], timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    // Use a new process group, so that a timeout kills the program together with its children.
    const child = spawn(program, args, {
      env: childEnvironment(),
      stdio: ['ignore', 'ignore', 'pipe'],
      detached: true,
    });
    let stderrTail = '';
    const fail = (what: string): void => {
      const words = stderrTail.trim().replaceAll(/\s+/g, ' ');
      reject(new ProviderError(`${program} ${what}${words === '' ? '' : `: ${words}`}`));
    };
    const timer = setTimeout(() => {
      fail(`did not exit within ${timeoutMs / 1000} s, and was killed`);
      killGroup(child.pid);
    }, timeoutMs).unref();
    child.once('error', (error) => {
      clearTimeout(timer);
      fail(`could not be started (${errorCodeOf(error) || error.message})`);
    });
    child.once('exit', (code, signal) => {
      clearTimeout(timer);
      if (code === 0) resolve();
      else setTimeout(() => fail(`failed with ${signal ?? `exit code ${code}`}`), STDERR_GRACE_MS);
    });
    // `child.stderr` is missing if this process ran out of file descriptors while spawning the child.
    const errors = child.stderr as Socket | null | undefined;
    errors?.setEncoding('utf8').on('data', (text: string) => {
      stderrTail = (stderrTail + text).slice(-SHOWN_CHARS);
    });
    // Neither the pipe nor the child may prevent this process from exiting.
    errors?.unref();
    child.unref();
  });
}

function killGroup(pid: number | undefined): void {
  if (pid !== undefined) fallbackOnCodes(['ESRCH', 'EPERM'], false, () => process.kill(-pid, 'SIGKILL'));
}
