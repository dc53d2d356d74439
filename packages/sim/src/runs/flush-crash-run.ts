/**
 * Crashes a standalone node at a chosen disk operation while it flushes a database twice and frees the records. The
 * second flush overtakes the collector. After the restart, the keys and their count must be those after a step that is
 * no older than the last acknowledged one, and must stay so when all records have been freed.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import { composeNode } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import { KeyReadResultView, ValueVersionToWrite } from '@torc/node/store/views';
import { SimClock } from '../clock.ts';
import { SimulatedCrash } from '../crash.ts';
import { SimDisk } from '../disk/disk.ts';
import type { CrashPoint } from '../disk/operations.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { Scheduler } from '../scheduler.ts';
import { createEnginePorts } from './engine-setup.ts';
import type { CrashDataLossMode } from './node-run.ts';

export interface FlushCrashRunOptions {
  readonly seed: number;
  readonly planted?: readonly PlantedBug[];
  /** Default: the node is killed in the middle of freeing the records. */
  readonly crash?: CrashPoint;
  readonly loss?: CrashDataLossMode;
}

export interface FlushCrashRunResult {
  readonly violations: readonly string[];
  /** The number of disk operations before the crash. */
  readonly operations: number;
  readonly hadPendingMarks: boolean;
}

/** The collector needs three steps for this many keys. */
const KEY_COUNT = 1300;
const MIB = 1024 * 1024;
const SILENT = { durable(): void {}, refused(): void {}, stopped(): void {} };
const OPTIONS: NodeOptions = {
  ...DEFAULT_NODE_OPTIONS,
  limits: { ...DEFAULT_NODE_OPTIONS.limits, flushKeys: 0 },
  engine: {
    ...DEFAULT_NODE_OPTIONS.engine,
    reserveBytes: 0,
    aheadBytes: 0,
    scrubBytesPerSecond: 0,
    segmentBytes: 2 * MIB,
    memtableBytes: 8 * MIB,
    memoryBytes: 32 * MIB,
  },
};

export class FlushCrashRun {
  readonly #options: FlushCrashRunOptions;
  readonly #random: SimRandom;
  readonly #scheduler = new Scheduler();
  readonly #probe: SimCoverageAndFaultProbe;
  /** The value of each key, or an empty string, after the last acknowledged step and after the one in progress. */
  #allowed: readonly (readonly string[])[] = [Array<string>(KEY_COUNT).fill('')];
  #clock = new SimClock(this.#scheduler, { wallStartMs: 1_800_000_000_000 });
  #disk: SimDisk;

  constructor(options: FlushCrashRunOptions) {
    this.#options = options;
    this.#random = new SimRandom(options.seed);
    const random = this.#random.fork('probe');
    this.#probe = new SimCoverageAndFaultProbe({
      random,
      cruelty: 0,
      always: ['slice-is-long'],
      planted: options.planted ?? [],
    });
    this.#disk = new SimDisk({ clock: this.#clock, random: this.#random.fork('disk') });
  }

  async run(): Promise<FlushCrashRunResult> {
    const { crash, loss = 'dropped' } = this.#options;
    const [clock, disk] = [this.#clock, this.#disk];
    const violations: string[] = [];
    disk.onCrash(() => clock.kill());
    disk.armCrash(crash);
    try {
      await this.#serve(await this.#open(), violations);
    } catch (error) {
      if (!(error instanceof SimulatedCrash)) throw error;
    }
    disk.crash();
    this.#clock = new SimClock(this.#scheduler, { wallStartMs: clock.wallMs() });
    this.#disk =
      loss === 'process' ? disk.restartProcess({ clock: this.#clock }) : disk.restart(loss, { clock: this.#clock });
    const node = await this.#open();
    const hadPendingMarks = node.engine.flushMarks.any;
    violations.push(...this.#check(node, 'after the restart'));
    await this.#until(() => !node.engine.flushMarks.any);
    violations.push(...this.#check(node, 'after freeing'));
    if (node.engine.flushMarks.any) violations.push('the flush marks stay pending');
    return { violations, operations: disk.operations, hadPendingMarks };
  }

  async #serve(node: TorcNode, violations: string[]): Promise<void> {
    const { flushMarks } = node.engine;
    const freed = (): number => node.figures().flush.freedRecords;
    await this.#write(node, 'first', 1);
    await this.#settle(node.flush());
    await this.#write(node, 'second', 7);
    await this.#flush(node);
    await this.#write(node, 'third', 11);
    await this.#until(() => freed() > 0);
    await this.#flush(node);
    await this.#write(node, 'fourth', 13);
    await this.#until(() => !flushMarks.any);
    violations.push(...this.#check(node, 'before the crash'));
    await this.#write(node, 'fifth', 1);
    await this.#flush(node);
    await this.#write(node, 'sixth', 17);
    await this.#settle(node.flush());
    await this.#write(node, 'seventh', 19);
    if (this.#options.crash !== undefined) await this.#until(() => !flushMarks.any);
  }

  /** Writes every `step`th key. */
  #write(node: TorcNode, value: string, step: number): Promise<void> {
    const next = new ValueVersionToWrite().value(asciiBytes(value), 0, value.length, 0);
    const values = this.#begin((old, index) => (index % step === 0 ? value : old));
    node.keyspace.prepare();
    node.withLoaded(() => {
      for (let index = 0; index < KEY_COUNT; index += step)
        node.keyspace.write(0, keyOf(index), 0, keyOf(index).length, next);
    });
    return this.#acknowledge(node, values);
  }

  async #flush(node: TorcNode): Promise<void> {
    const values = this.#begin(() => '');
    await this.#settle(node.flushDatabases([0], undefined));
    await this.#acknowledge(node, values);
  }

  #begin(change: (old: string, index: number) => string): readonly string[] {
    const values = (this.#allowed[0] as readonly string[]).map(change);
    this.#allowed = [...this.#allowed, values];
    return values;
  }

  async #acknowledge({ engine }: TorcNode, values: readonly string[]): Promise<void> {
    const batch = engine.openBytes > 0 ? engine.openBatch : engine.openBatch - 1;
    await this.#until(() => engine.durableBatch >= batch);
    this.#allowed = [values];
  }

  /** Afterwards, only the state that was found is allowed. */
  #check(node: TorcNode, when: string): string[] {
    const view = new KeyReadResultView();
    const valueOf = (key: Uint8Array): string =>
      node.keyspace.read(0, key, 0, key.length, view)
        ? String.fromCharCode(...view.bytes.subarray(view.valueStart, view.valueEnd))
        : '';
    const values = node.withLoaded(() => Array.from({ length: KEY_COUNT }, (_, index) => valueOf(keyOf(index))));
    const count = values.filter((value) => value !== '').length;
    const isAllowed = this.#allowed.some((allowed) => allowed.join() === values.join());
    this.#allowed = [values];
    if (!isAllowed) return [`${when}, the node has ${count} keys, which are not those after any step`];
    const counted = node.engine.keyCount(0);
    return counted === count ? [] : [`${when}, the node counts ${counted} keys, but has ${count}`];
  }

  #open(): Promise<TorcNode> {
    const ports = createEnginePorts({
      clock: this.#clock,
      disk: this.#disk,
      probe: this.#probe,
      random: this.#random.fork('node'),
    });
    return this.#settle(composeNode(ports, SILENT, OPTIONS));
  }

  #settle<T>(work: Promise<T>): Promise<T> {
    return this.#scheduler.settle(this.#disk.alive(work));
  }

  async #until(holds: () => boolean): Promise<void> {
    await this.#scheduler.runUntil(() => this.#disk.crashed !== undefined || holds(), 60_000);
    if (this.#disk.crashed !== undefined) throw this.#disk.crashed;
  }
}

function keyOf(index: number): Uint8Array {
  return asciiBytes(`key${index}`);
}
