/**
 * A pool of worker processes that run cluster simulations. Each simulation is described by a plan, and each worker runs
 * one at a time. If a worker dies, its simulation is reported as failed and a new worker replaces it.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import type { PlantedBug } from '@torc/base/ports/probe';
import type { ClusterPlan } from '@torc/sim/cluster/plan';
import { seedResultFromException, type SeedResult } from '@torc/sim/cluster/seed-run';
import { root } from '../root.ts';
import { SIMULATION_FLAGS } from './node-flags.ts';

/** The message that asks a worker process to simulate one plan, with the given deliberate bugs enabled. */
export interface PoolTask {
  readonly plan: ClusterPlan;
  readonly planted: readonly PlantedBug[];
}

export interface SeedPoolOptions {
  readonly jobs: number;
  readonly planted: readonly PlantedBug[];
  /** Returns the plan of the next simulation to run, or `undefined` if there are no more. */
  next(): ClusterPlan | undefined;
  onRun(run: SeedResult): void;
}

const WORKER_FLAGS = ['--conditions=torc-src', ...SIMULATION_FLAGS];

export class SeedPool {
  readonly #options: SeedPoolOptions;
  readonly #workers = new Set<ChildProcess>();
  #isStopped = false;

  constructor(options: SeedPoolOptions) {
    this.#options = options;
  }

  /**
   * Runs simulations on all workers. The promise settles when all simulations have finished, or after `stop` is called.
   */
  async run(): Promise<void> {
    await Promise.all(Array.from({ length: this.#options.jobs }, () => this.#lane()));
  }

  /** Kills the workers. Runs in progress are not reported. */
  stop(): void {
    this.#isStopped = true;
    for (const worker of this.#workers) worker.kill('SIGKILL');
  }

  async #lane(): Promise<void> {
    let worker: ChildProcess | undefined;
    for (let plan = this.#next(); plan !== undefined; plan = this.#next()) {
      worker ??= this.#startWorker();
      const run = await runIn(worker, { plan, planted: this.#options.planted });
      if (this.#isStopped) return;
      this.#options.onRun(typeof run === 'string' ? seedResultFromException(plan, run) : run);
      if (typeof run === 'string') worker = undefined;
    }
    worker?.disconnect();
  }

  #next(): ClusterPlan | undefined {
    return this.#isStopped ? undefined : this.#options.next();
  }

  #startWorker(): ChildProcess {
    const worker = fork(join(root, 'tools/sim/worker.ts'), [], { execArgv: WORKER_FLAGS });
    this.#workers.add(worker);
    worker.once('exit', () => this.#workers.delete(worker));
    return worker;
  }
}

/** Resolves to the run's result, or to a description of how the worker died. */
function runIn(worker: ChildProcess, task: PoolTask): Promise<SeedResult | string> {
  return new Promise((resolve) => {
    const ended = (code: number | null, signal: NodeJS.Signals | null): void => {
      worker.off('message', told);
      resolve(`the worker process exited: ${signal ?? code}`);
    };
    const told = (run: unknown): void => {
      worker.off('exit', ended);
      resolve(run as SeedResult);
    };
    worker.once('exit', ended);
    worker.once('message', told);
    worker.send(task);
  });
}
