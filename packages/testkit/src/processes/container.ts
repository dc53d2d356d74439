/** A node in a pid namespace of its own, as in a container: nobody outside finds its process by the pid that it has there. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { launchIn } from './launch.ts';
import { awaitOutput } from './await-output.ts';

const NAMESPACE = ['--pid', '--fork', '--mount-proc', '--kill-child'];

/** For `{ skip: noContainers }`: false where namespaces can be made, the reason otherwise. */
export const noContainers: string | false =
  spawnSync('unshare', [...NAMESPACE, 'true']).status !== 0 && 'pid namespaces cannot be made here: unshare needs root';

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
    const { file, args, cwd, ready } = await launchIn(folder);
    const child = spawn('unshare', [...NAMESPACE, file, ...args], { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
    return new Container(child, ready);
  }

  static async start(folder: string): Promise<Container> {
    const container = await Container.begin(folder);
    await container.says(container.#ready);
    return container;
  }

  get port(): number {
    return Number(this.#ready.exec(this.output)?.[1]);
  }

  async says(wanted: RegExp): Promise<void> {
    await awaitOutput(
      wanted,
      () => this.output,
      () => !running.has(this.#child),
    );
  }

  /** To the node itself, not to what made its namespace. */
  signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim();
    process.kill(Number(children), signal);
  }

  /** The exit code, when it has ended. */
  async ended(): Promise<number | null> {
    await this.#gone;
    return this.#child.exitCode;
  }

  /** For `after`. */
  async remove(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#gone;
  }
}
