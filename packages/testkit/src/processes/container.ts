/** Runs a node in its own pid namespace, as in a container, so that its pid is meaningless to outside processes. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { launchCommandFor } from './launch.ts';
import { awaitOutput } from './await-output.ts';

const NAMESPACE = ['--pid', '--fork', '--mount-proc', '--kill-child'];

/** A test's `skip` option: false if pid namespaces can be created, otherwise the reason why not. */
export const containersUnavailable: string | false =
  spawnSync('unshare', [...NAMESPACE, 'true']).status !== 0 &&
  'pid namespaces cannot be created here: unshare needs root';

const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export class Container {
  output = '';
  readonly #child: ChildProcess;
  readonly #ready: RegExp;
  readonly #gone: Promise<unknown>;

  private constructor(child: ChildProcess, ready: RegExp) {
    this.#child = child;
    this.#ready = ready;
    running.add(child);
    this.#gone = once(child, 'close').finally(() => running.delete(child));
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.output += chunk.toString('utf8');
      });
    }
  }

  static async begin(folder: string): Promise<Container> {
    const { file, args, cwd, ready } = await launchCommandFor(folder);
    const child = spawn('unshare', [...NAMESPACE, file, ...args], { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
    return new Container(child, ready);
  }

  static async start(folder: string): Promise<Container> {
    const container = await Container.begin(folder);
    await container.waitForOutput(container.#ready);
    return container;
  }

  get port(): number {
    return Number(this.#ready.exec(this.output)?.[1]);
  }

  async waitForOutput(wanted: RegExp): Promise<void> {
    await awaitOutput(
      wanted,
      () => this.output,
      () => !running.has(this.#child),
    );
  }

  /** Signals the node itself, not the `unshare` process that created its namespace. */
  signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim();
    process.kill(Number(children), signal);
  }

  /** Waits for the process to exit, and resolves to its exit code. */
  async ended(): Promise<number | null> {
    await this.#gone;
    return this.#child.exitCode;
  }

  /** Kills the process. Use it in an `after` hook. */
  async remove(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#gone;
  }
}
