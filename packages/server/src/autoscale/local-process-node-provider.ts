/**
 * The provider `process`: starts nodes on this machine, for tests and demonstrations. They outlive the node that
 * started them, and any autoscaler on the machine can find them through their directory locks.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ManagedNode, type NodeProvider, ProviderError } from '@torc/control/autoscale/provider';
import { liveHolderPid } from '../directory/lock-holder.ts';
import { errorCodeOf, fallbackOnCodes } from '../process/error-code.ts';
import { childEnvironment } from '../process/child-environment.ts';
import { OWNER_ONLY_DIRECTORY_MODE } from '../process/file-access.ts';

const STOP_MS = 20_000;
const POLL_MS = 50;

export interface LocalProcessSettings {
  readonly kind: 'process';
  readonly prefix: string;
  /** An absolute path. It holds a data directory and a log file for each node, named after the node. */
  readonly directory: string;
  /** The port of node number 1. */
  readonly firstPort: number;
  /** Additional flags for `torc start`. */
  readonly flags: readonly string[];
}

export class LocalProcessNodeProvider implements NodeProvider {
  readonly prefix: string;
  readonly firstNumber = 1;
  readonly #settings: LocalProcessSettings;
  readonly #seed: string;
  readonly #torc: readonly string[];

  /**
   * `seed` is this member's address for `--join`. `torc` is the list of Node.js arguments that run the `torc` program.
   */
  constructor(settings: LocalProcessSettings, seed: string, torc: readonly string[]) {
    this.prefix = settings.prefix;
    this.#settings = settings;
    this.#seed = seed;
    this.#torc = torc;
  }

  start(node: ManagedNode): Promise<void> {
    return this.#start(node).catch(throwAsProviderError);
  }

  stop({ name }: ManagedNode): Promise<void> {
    return stopNode(join(this.#settings.directory, name)).catch(throwAsProviderError);
  }

  async #start({ name, number }: ManagedNode): Promise<void> {
    const { directory, firstPort, flags } = this.#settings;
    const data = join(directory, name);
    if (liveHolderPid(data) !== undefined) return;
    await mkdir(directory, { recursive: true, mode: OWNER_ONLY_DIRECTORY_MODE });
    const own = ['--node', name, '--port', String(firstPort + number - 1), '--data', data, '--join', this.#seed];
    const log = await open(`${data}.log`, 'w');
    try {
      const child = spawn(process.execPath, [...this.#torc, 'start', ...flags, ...own], {
        env: childEnvironment(),
        stdio: ['ignore', log.fd, log.fd],
        detached: true,
      });
      child.unref();
      await once(child, 'spawn');
    } finally {
      await log.close();
    }
  }
}

/** Stops the process that holds a data directory, and deletes the directory. */
export async function stopNode(data: string): Promise<void> {
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    const pid = liveHolderPid(data);
    if (pid === undefined) break;
    fallbackOnCodes(['ESRCH'], false, () => process.kill(pid, signal));
    const untilMs = performance.now() + STOP_MS;
    while (liveHolderPid(data) !== undefined && performance.now() < untilMs) await sleep(POLL_MS);
  }
  await rm(data, { recursive: true, force: true, maxRetries: 3 });
}

function throwAsProviderError(error: unknown): never {
  if (errorCodeOf(error) === '') throw error;
  throw new ProviderError((error as Error).message);
}
