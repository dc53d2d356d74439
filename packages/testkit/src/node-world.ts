/** A test fixture: one node on a simulated disk, with helpers to read, write, stop and restart it. */
import { asciiBytes } from '@torc/base/bytes';
import type { VersionVector } from '@torc/base/record/version-vector';
import type { TorcRecord } from '@torc/base/record/record';
import { SimClock } from '@torc/sim/clock';
import { SimCompressor } from '@torc/sim/compressor';
import { SimDisk } from '@torc/sim/disk/disk';
import type { UnsyncedDataLossMode } from '@torc/sim/disk/loss';
import { SimExecutor } from '@torc/sim/executor';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { EngineKey } from '@torc/storage/key';
import { createStorageJobs } from '@torc/storage/jobs';
import { composeNode, type NodePorts } from '@torc/node/compose';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import type { TorcNode } from '@torc/node/node';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';

export const TEST_NODE_OPTIONS: NodeOptions = {
  ...DEFAULT_NODE_OPTIONS,
  engine: {
    ...DEFAULT_NODE_OPTIONS.engine,
    reserveBytes: 0,
    segmentBytes: 1 << 20,
    aheadBytes: 0,
    memoryBytes: 16 << 20,
    memtableBytes: 1 << 20,
    scrubBytesPerSecond: 0,
  },
};

/** Options that compact every flush into the bottom level of the LSM tree, which purges dead records. */
export const EAGER_PURGE_OPTIONS: NodeOptions = {
  ...TEST_NODE_OPTIONS,
  engine: { ...TEST_NODE_OPTIONS.engine, tierRuns: 1, upperShare: 0 },
};

const SILENT: CommitLogBatchListener = { durable(): void {}, refused(): void {}, stopped(): void {} };

export interface ReadResult {
  readonly value: string | undefined;
  readonly pendingBatch: number;
}

export interface WriteOptions {
  readonly expiresAtMs?: number;
  readonly context?: VersionVector;
}

export class NodeWorld {
  readonly scheduler: Scheduler = new Scheduler();
  readonly random: SimRandom;
  clock: SimClock;
  disk: SimDisk;
  /** The probe of the currently running node. */
  probe: SimCoverageAndFaultProbe | undefined;
  #bootCount = 0;
  #node: TorcNode | undefined;
  readonly #view = new KeyReadResultView();

  constructor(seed: number | string = 1) {
    this.random = new SimRandom(seed);
    this.clock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 });
    this.disk = new SimDisk({ clock: this.clock, random: this.random.fork('disk') });
  }

  get node(): TorcNode {
    if (this.#node === undefined) throw new Error('the node is not open');
    return this.#node;
  }

  async open(
    options: NodeOptions = TEST_NODE_OPTIONS,
    cruelty = 0,
    listener: CommitLogBatchListener = SILENT,
  ): Promise<TorcNode> {
    this.#bootCount += 1;
    const random = this.random.fork(`life ${this.#bootCount}`);
    const probe = new SimCoverageAndFaultProbe({ random: random.fork('probe'), cruelty });
    const { clock, disk } = this;
    this.probe = probe;
    const compressor = new SimCompressor();
    const jobs = createStorageJobs({ disk, compressor, clock, probe });
    const executor = new SimExecutor({ clock, random: random.fork('executor'), jobs });
    const ports = { clock, disk, random, probe, compressor, executor };
    this.#node = await this.scheduler.settle(this.compose(ports, listener, options));
    return this.#node;
  }

  /** A test that needs the node's parts overrides this method. */
  protected compose(ports: NodePorts, listener: CommitLogBatchListener, options: NodeOptions): Promise<TorcNode> {
    return composeNode(ports, listener, options);
  }

  /** Simulates a power failure and restarts, with the wall clock shifted by `jumpMs`. */
  async restart(
    mode: UnsyncedDataLossMode = 'dropped',
    jumpMs = 0,
    options: NodeOptions = TEST_NODE_OPTIONS,
  ): Promise<TorcNode> {
    const wallStartMs = this.clock.wallMs() - this.scheduler.nowMs() + jumpMs;
    this.clock.kill();
    this.clock = new SimClock(this.scheduler, { wallStartMs });
    this.disk = this.disk.restart(mode, { label: String(this.#bootCount), clock: this.clock });
    return this.open(options);
  }

  /** Ends the event-loop turn, which commits the open batch. */
  turn(): Promise<void> {
    return this.scheduler.runFor(1);
  }

  pass(ms: number): Promise<void> {
    return this.scheduler.runFor(ms);
  }

  /** Writes a key in database 0, and returns the timestamp of the write. */
  write(key: string | Uint8Array, value: string | Uint8Array, options: WriteOptions = {}): number {
    const [bytes, raw] = [asBytes(key), asBytes(value)];
    const next = new ValueVersionToWrite().value(raw, 0, raw.length, options.expiresAtMs ?? 0);
    this.node.keyspace.write(0, bytes, 0, bytes.length, next, options.context);
    return this.node.keyspace.lastStamp;
  }

  read(key: string | Uint8Array): ReadResult {
    const bytes = asBytes(key);
    const view = this.#view;
    const live = this.node.keyspace.read(0, bytes, 0, bytes.length, view);
    const value = live ? String.fromCharCode(...view.bytes.subarray(view.valueStart, view.valueEnd)) : undefined;
    return { value, pendingBatch: view.pendingBatch };
  }

  value(key: string | Uint8Array): string | undefined {
    return this.read(key).value;
  }

  remove(key: string | Uint8Array, seen: KeyReadResultView = this.#view): boolean {
    const bytes = asBytes(key);
    return this.node.keyspace.remove(0, bytes, 0, bytes.length, seen);
  }

  record(key: string | Uint8Array): TorcRecord | undefined {
    const bytes = asBytes(key);
    return this.node.keyspace.record(0, bytes, 0, bytes.length);
  }

  /** Loads the key's record into memory. */
  load(key: string | Uint8Array): Promise<void> {
    const bytes = asBytes(key);
    return this.scheduler.settle(this.node.load([new EngineKey().pointAt(0, bytes, 0, bytes.length)]));
  }

  /** Flushes all writes to tables, and waits for the resulting compactions. */
  async flush(): Promise<void> {
    await this.scheduler.settle(this.node.flush());
    await this.scheduler.runFor(1000);
  }

  /** The number of keys in database 0, as reported by INFO. */
  get valueCount(): number {
    return this.node.figures().keysByDb.get(0) ?? 0;
  }
}

export function asBytes(text: string | Uint8Array): Uint8Array {
  return typeof text === 'string' ? asciiBytes(text) : text;
}
