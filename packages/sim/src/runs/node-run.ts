/**
 * Runs one node on a simulated disk through a script of writes, reads, restarts and faults, with crashes at chosen disk
 * operations. The node occasionally sends records to a simulated second replica.
 *
 * After every start, the run checks all of the node's keys (`KeyDurabilityChecker`) and the second replica
 * (`causal-history.ts`). It looks for lost writes, values that were never written or were rejected, wrong expiry,
 * duplicate write ids and causality violations.
 *
 * The result lists the violations found. The same options always produce the same run.
 */
import { InvariantError } from '@torc/base/assert';
import { CodecError, DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { PlantedBug } from '@torc/base/ports/probe';
import { composeNode } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import { SimClock } from '../clock.ts';
import { SimulatedCrash } from '../crash.ts';
import { SimDisk } from '../disk/disk.ts';
import { UNSYNCED_DATA_LOSS_MODES, type UnsyncedDataLossMode } from '../disk/loss.ts';
import type { CrashPoint } from '../disk/operations.ts';
import type { CurrentBackgroundJob } from '../disk/job-disk.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { Scheduler } from '../scheduler.ts';
import { randomEngineOptions, createEnginePorts } from './engine-setup.ts';
import { NodeDurabilityAndCausalityChecker } from './node-checker.ts';
import { WorkloadScriptRunner } from './workload-script-runner.ts';
import { generateWorkloadScript, type WorkloadScriptStep, type RandomWeightsByStepKind } from './workload-script.ts';

/** The data lost in a crash: one of the five modes of a power failure, or `process` if only the process died. */
export type CrashDataLossMode = UnsyncedDataLossMode | 'process';

export const CRASH_DATA_LOSS_MODES: readonly CrashDataLossMode[] = [...UNSYNCED_DATA_LOSS_MODES, 'process'];

export interface SingleNodeCrashRunOptions {
  readonly seed: number;
  readonly steps: number;
  readonly weights: RandomWeightsByStepKind;
  readonly planted?: readonly PlantedBug[];
  /** The point at which the first process crashes. */
  readonly crash?: CrashPoint;
  /** The kind of data loss in the first crash. Default: random, as for later crashes. */
  readonly loss?: CrashDataLossMode;
  /** Number of steps to run after the first crash. Default: the rest of the script. */
  readonly stepsAfter?: number;
}

export interface SingleNodeCrashRunResult {
  readonly violations: readonly string[];
  /**
   * Number of mutating disk operations before the node's first crash or restart. Each is a point at which a crash can
   * be injected.
   */
  readonly operations: number;
  readonly incarnations: number;
  readonly writes: number;
  readonly reached: ReadonlyMap<string, number>;
  /** What the node was doing at its first crash, or `undefined` if it did not crash. */
  readonly struck: NodeActivityAtCrash | undefined;
}

/**
 * What the node was doing when it crashed: running a background job of the named kind, starting up, or writing the
 * named kind of file.
 */
export type NodeActivityAtCrash =
  'flush' | 'compact' | 'scrub' | 'remove' | 'start' | 'manifest' | 'log' | 'directory' | 'other';

const MAX_INCARNATIONS = 60;

export class SingleNodeCrashRun {
  readonly #options: SingleNodeCrashRunOptions;
  readonly #random: SimRandom;
  readonly #script: readonly WorkloadScriptStep[];
  readonly #settings: NodeOptions;
  readonly #scheduler = new Scheduler();
  readonly #probe: SimCoverageAndFaultProbe;
  readonly #checker = new NodeDurabilityAndCausalityChecker();
  #clock: SimClock;
  #disk: SimDisk;
  #next = 0;
  /** Index of the step at which the script ends. */
  #end: number;
  #incarnation = 0;
  #operations = 0;
  #activeJob: CurrentBackgroundJob = { job: undefined };
  #serving = false;
  #activityAtCrash: NodeActivityAtCrash | undefined;

  constructor(options: SingleNodeCrashRunOptions) {
    this.#options = options;
    this.#random = new SimRandom(options.seed);
    this.#settings = { ...DEFAULT_NODE_OPTIONS, engine: randomEngineOptions(this.#random.fork('engine')) };
    this.#script = generateWorkloadScript(this.#random.fork('script'), options.steps, options.weights);
    this.#end = this.#script.length;
    const random = this.#random.fork('probe');
    this.#probe = new SimCoverageAndFaultProbe({ random, cruelty: 0.2, planted: options.planted ?? [] });
    this.#clock = new SimClock(this.#scheduler, { wallStartMs: 1_800_000_000_000 });
    this.#disk = new SimDisk({ clock: this.#clock, random: this.#random.fork('disk') });
    this.#disk.faults.set({ shortWrites: 0.2 });
    this.#disk.armCrash(options.crash);
  }

  async run(): Promise<SingleNodeCrashRunResult> {
    while (this.#next < this.#end && this.#incarnation < MAX_INCARNATIONS && this.#checker.sound)
      await this.#runIncarnation();
    if (this.#checker.sound) await this.#runIncarnation();
    return {
      violations: this.#checker.violations(),
      operations: this.#operations,
      incarnations: this.#incarnation,
      writes: this.#checker.writes,
      reached: this.#probe.counts,
      struck: this.#activityAtCrash,
    };
  }

  /** Runs one process: starts the node, checks it, and continues the script until the process or the script ends. */
  async #runIncarnation(): Promise<void> {
    this.#incarnation += 1;
    const disk = this.#disk;
    const clock = this.#clock;
    this.#activeJob = { job: undefined };
    this.#serving = false;
    disk.onCrash(() => {
      clock.kill();
      if (this.#incarnation === 1 && disk.operations === this.#options.crash?.operation)
        this.#activityAtCrash = this.#activity(disk);
    });
    let how: 'clean' | 'process' | 'power' = 'power';
    try {
      how = await this.#serve(disk);
    } catch (error) {
      if (!(error instanceof SimulatedCrash)) this.#reportError(error);
    }
    if (this.#incarnation === 1) {
      this.#operations = disk.operations;
      this.#end = Math.min(this.#end, this.#next + (this.#options.stepsAfter ?? this.#end));
    }
    this.#restart(disk, how);
  }

  #restart(disk: SimDisk, how: 'clean' | 'process' | 'power'): void {
    disk.crash();
    this.#checker.crashed();
    const label = String(this.#incarnation);
    const wallStartMs = this.#clock.wallMs();
    this.#clock = new SimClock(this.#scheduler, { wallStartMs });
    const options = { label, clock: this.#clock };
    const drawn = this.#random.fork(`loss ${label}`).pick(CRASH_DATA_LOSS_MODES);
    let loss: CrashDataLossMode = (this.#incarnation === 1 ? this.#options.loss : undefined) ?? drawn;
    // After a clean stop, discard all unsynced data, to check that the shutdown made everything durable.
    if (how === 'clean') loss = 'dropped';
    if (how === 'process') loss = 'process';
    this.#disk = loss === 'process' ? disk.restartProcess(options) : disk.restart(loss, options);
    this.#disk.faults.set({ shortWrites: 0.2 });
    const again = this.#random.fork(`again ${label}`);
    if (again.chance(0.3)) this.#disk.armCrash({ operation: 1 + again.below(12), moment: 'during' });
  }

  async #serve(disk: SimDisk): Promise<'clean' | 'process' | 'power'> {
    const settle = <T>(work: Promise<T>): Promise<T> => this.#scheduler.settle(disk.alive(work));
    let failed = false;
    const listener: CommitLogBatchListener = {
      durable: (batch) => this.#checker.durable(batch),
      refused: (batch) => this.#checker.refused(batch),
      stopped: () => {
        failed = true;
      },
    };
    const random = this.#random.fork(`node ${this.#incarnation}`);
    const ports = createEnginePorts({ clock: this.#clock, disk, random, probe: this.#probe, atWork: this.#activeJob });
    const node = await settle(composeNode(ports, listener, this.#settings));
    this.#serving = true;
    await this.#checker.settle(node, settle);
    const steps = new WorkloadScriptRunner(
      node,
      disk,
      this.#scheduler,
      this.#checker,
      this.#random.fork(`steps ${this.#incarnation}`),
    );
    for (; this.#next < this.#end && this.#checker.sound; this.#next += 1) {
      const step = this.#script[this.#next] as WorkloadScriptStep;
      if (step.kind === 'restart') {
        this.#next += 1;
        return this.#stop(node, steps, step.how, settle);
      }
      await steps.run(step, settle);
      if (failed) {
        this.#probe.reached('stopped-by-failed-sync');
        return 'power';
      }
    }
    return this.#stop(node, steps, 'clean', settle);
  }

  async #stop(
    node: TorcNode,
    steps: WorkloadScriptRunner,
    how: 'clean' | 'process' | 'power',
    settle: <T>(work: Promise<T>) => Promise<T>,
  ): Promise<'clean' | 'process' | 'power'> {
    if (node.figures().engine.blockReads > 0) this.#probe.reached('tables-read-from');
    if (how === 'clean') {
      await steps.finish(settle);
      await settle(node.close());
    }
    return how;
  }

  #activity(disk: SimDisk): NodeActivityAtCrash {
    const { job } = this.#activeJob;
    if (job !== undefined) return job as NodeActivityAtCrash;
    if (!this.#serving) return 'start';
    const path = /^#\d+ \w+ (\S*)/.exec(disk.trace().at(-1) ?? '')?.[1] ?? '';
    if (path.startsWith('manifest-')) return 'manifest';
    if (path.startsWith('log-')) return 'log';
    return path === '' ? 'directory' : 'other';
  }

  #reportError(error: unknown): void {
    if (error instanceof DamageError)
      this.#checker.reportViolation(`the node could not open its data directory after a crash: ${error.message}`);
    else if (error instanceof DiskError && error.code === 'missing')
      this.#checker.reportViolation(`a file is gone: ${error.message}`);
    else if (error instanceof InvariantError) this.#checker.reportViolation(`invariant violated: ${error.message}`);
    else if (error instanceof CodecError)
      this.#checker.reportViolation(`a read returned an invalid record: ${error.message}`);
    else if (error instanceof DiskError && error.code === 'full') this.#disk.capacityBytes = Number.POSITIVE_INFINITY;
    else if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
  }
}
