/** The nodes of a nemesis run, the network between them, and the operator commands that are run against them. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { torcArgs } from '../../processes/torc-command.ts';
import { planRing, type RingOptions } from '../../processes/torc-ring.ts';
import { FaultInjectableMachine } from './fault-injectable-machine.ts';
import { ProxiedNetwork } from './network.ts';

const CONVERGE_SECONDS = 120;
const COMMAND_MS = 600_000;

export interface NemesisRingOptions extends Pick<RingOptions, 'nodes' | 'layout' | 'flags' | 'flagsOf'> {
  readonly hasProxies?: boolean;
  readonly hasSmallDisks?: boolean;
}

export interface TorcCliCommandResult {
  readonly isOk: boolean;
  readonly seconds: number;
  readonly output: string;
}

export class NemesisRing {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'torc-nemesis-'));
  readonly machines: FaultInjectableMachine[] = [];
  network: ProxiedNetwork = new ProxiedNetwork();
  /** Cleans up after a run that ends early, for example on Ctrl-C. */
  readonly #abandon = (): void => {
    for (const machine of this.machines) machine.signal('SIGKILL');
    for (const { disk } of this.machines) disk?.[Symbol.dispose]();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  };

  /**
   * Starts the ring's nodes, and resolves when all replicas are caught up. The caller must clean up with `remove`
   * afterwards, even if this call fails.
   */
  async start({ hasProxies = false, hasSmallDisks = false, ...ring }: NemesisRingOptions): Promise<void> {
    process.once('exit', this.#abandon);
    const { founders } = await planRing(ring);
    if (hasProxies) this.network = await ProxiedNetwork.between(founders.map(({ peerPort }) => peerPort));
    for (const [index, { name, port, flags }] of founders.entries()) {
      const options = { index, name, port, folder: join(this.folder, name), flags, hasSmallDisk: hasSmallDisks };
      this.machines.push(new FaultInjectableMachine(this.network, options));
    }
    await Promise.all(this.machines.map((machine) => machine.start()));
    await this.settle();
  }

  get ports(): readonly number[] {
    return this.machines.map(({ port }) => port);
  }

  converge(): Promise<TorcCliCommandResult> {
    return runTorc(this.ports[0] as number, 'converge', '--wait', '--timeout', String(CONVERGE_SECONDS));
  }

  verify(): Promise<TorcCliCommandResult> {
    return runTorc(this.ports[0] as number, 'verify');
  }

  /** Waits until all replicas have caught up (`torc converge --wait`), and rejects on a timeout. */
  async settle(): Promise<void> {
    const { isOk, output } = await this.converge();
    if (!isOk) throw new Error(`torc converge --wait failed without a fault: ${output}`);
  }

  async remove(keepsData: boolean): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.remove(keepsData)));
    process.off('exit', this.#abandon);
    this.network[Symbol.dispose]();
    if (!keepsData) rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Runs a command of `torc` against the node on a local port. */
export function runTorc(port: number, ...words: readonly string[]): Promise<TorcCliCommandResult> {
  const args = torcArgs(...words, '--port', String(port));
  const beganMs = performance.now();
  return new Promise((resolve) => {
    execFile(process.execPath, args, { timeout: COMMAND_MS }, (error, stdout, stderr) => {
      const seconds = Math.round((performance.now() - beganMs) / 100) / 10;
      resolve({ isOk: error === null, seconds, output: (stdout || stderr).trim() });
    });
  });
}
