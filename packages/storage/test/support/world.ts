/**
 * The environment for storage tests: virtual time and one simulated disk, with helpers to open, crash and reopen a log
 * or an engine.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import { decodeRecord, encodeRecord } from '@torc/base/record/codec';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { SimClock } from '@torc/sim/clock';
import { SimCompressor } from '@torc/sim/compressor';
import { type DiskImage, SimDisk, type SimDiskOptions } from '@torc/sim/disk/disk';
import type { UnsyncedDataLossMode } from '@torc/sim/disk/loss';
import { SimExecutor } from '@torc/sim/executor';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import type { BatchOutcomeListener } from '../../src/commit-log/commit-log.ts';
import { KEY_COUNT_INCREMENT, KEY_COUNT_DECREMENT, KEY_COUNT_UNCHANGED } from '../../src/commit-log/entry.ts';
import type { EnginePorts } from '../../src/engine-parts.ts';
import { Engine } from '../../src/engine.ts';
import { createStorageJobs } from '../../src/jobs.ts';
import { EngineKey } from '../../src/key.ts';
import type { EngineOptions } from '../../src/options.ts';
import { RecordView } from '../../src/read/record-view.ts';

/**
 * Engine options without automatic flushes or log preallocation, because many tests check only the log and file sizes.
 */
export const TEST_ENGINE_OPTIONS: EngineOptions = {
  segmentBytes: 1 << 20,
  aheadBytes: 0,
  syncEveryMs: 0,
  reserveBytes: 0,
  memoryBytes: 1 << 26,
  memtableBytes: 1 << 30,
  logBytes: 1 << 30,
  blockBytes: 512,
  filterBitsPerKey: 10,
  codec: 1,
  bottomCodec: 1,
  tableBytes: 1 << 20,
  tierRuns: 4,
  upperShare: 0.25,
  compactionBytesPerSecond: 0,
  compactionThreads: 0,
  scrubBytesPerSecond: 0,
  salvage: false,
};

/** Records the events that a log or an engine reports to its listener, as readable lines. */
export class RecordingListener implements BatchOutcomeListener {
  readonly lines: string[] = [];

  durable(batch: number): void {
    this.lines.push(`durable ${batch}`);
  }

  refused(batch: number): void {
    this.lines.push(`refused ${batch}`);
  }

  stopped(): void {
    this.lines.push('stopped');
  }
}

export interface WorldOptions extends SimDiskOptions {
  readonly seed?: number | string;
  /** Probability of taking rarely used code paths. At 1, every sync and every table read runs on the thread pool. */
  readonly cruelty?: number;
  readonly planted?: readonly PlantedBug[];
  /** How long a job waits for the worker, in virtual milliseconds. */
  readonly jobMs?: readonly [least: number, most: number];
}

export class World {
  readonly scheduler: Scheduler = new Scheduler();
  readonly random: SimRandom;
  readonly probe: SimCoverageAndFaultProbe;
  clock: SimClock;
  disk: SimDisk;
  jobMs: readonly [least: number, most: number];
  #incarnations = 0;

  constructor(options: WorldOptions = {}) {
    const { seed = 1, cruelty = 0, planted = [], jobMs = [0.1, 2], ...disk } = options;
    this.jobMs = jobMs;
    this.random = new SimRandom(seed);
    this.probe = new SimCoverageAndFaultProbe({ random: this.random.fork('probe'), cruelty, planted });
    this.clock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 });
    this.disk = new SimDisk({ clock: this.clock, random: this.random.fork('disk') }, disk);
  }

  /** Creates an independent environment that starts from a disk image. */
  static from(image: DiskImage): World {
    return new World({ image });
  }

  /** Creates the I/O interfaces for one start of an engine. Killing the clock also stops the background worker. */
  ports(): EnginePorts {
    this.#incarnations += 1;
    const { clock, disk, probe, jobMs } = this;
    const random = this.random.fork(`life ${this.#incarnations}`);
    const compressor = new SimCompressor();
    const jobs = createStorageJobs({ disk, compressor, clock, probe });
    const executor = new SimExecutor({ clock, random: random.fork('executor'), jobs, takesMs: jobMs });
    disk.onCrash(() => clock.kill());
    return { clock, disk, probe, random, compressor, executor };
  }

  /** Simulates a power failure and a reboot. */
  restart(mode: UnsyncedDataLossMode, label = ''): void {
    this.clock.kill();
    this.clock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 });
    this.disk = this.disk.restart(mode, { label, clock: this.clock });
  }

  /** The process dies; what it wrote is still in the page cache. */
  restartProcess(): void {
    this.clock.kill();
    this.clock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 });
    this.disk = this.disk.restartProcess({ clock: this.clock });
  }

  open(options: Partial<EngineOptions> = {}, events: BatchOutcomeListener = new RecordingListener()): Promise<Engine> {
    return this.scheduler.settle(this.opening(options, events));
  }

  /**
   * Like `open`, but does not run the scheduler. Use it inside another `settle` call, because those cannot be nested.
   */
  opening(
    options: Partial<EngineOptions> = {},
    events: BatchOutcomeListener = new RecordingListener(),
  ): Promise<Engine> {
    return Engine.open(this.ports(), { ...TEST_ENGINE_OPTIONS, ...options }, events);
  }

  /** Ends the event-loop turn, which also ends the open write batch. */
  turn(): Promise<void> {
    return this.scheduler.runFor(1);
  }

  names(): string[] {
    return this.disk.inspect().map(({ path }) => path);
  }
}

export function keyOf(bytes: Uint8Array | string, bucket = 0): EngineKey {
  const raw = typeof bytes === 'string' ? asciiBytes(bytes) : bytes;
  return new EngineKey().pointAt(bucket, raw, 0, raw.length);
}

/** A record with one version; without a value, a tombstone. */
export function recordOf(stamp: number, value?: Uint8Array | string, expiresAtMs?: number): TorcRecord {
  const bytes = typeof value === 'string' ? asciiBytes(value) : (value ?? new Uint8Array(0));
  return {
    vector: [{ actor: 1, since: 1, upto: stamp }],
    siblings: [
      {
        dot: { actor: 1, stamp },
        ...(value === undefined ? { tombstone: true as const } : {}),
        ...(expiresAtMs === undefined ? {} : { expiresAtMs }),
        value: bytes,
      },
    ],
  };
}

export interface PutOptions {
  /** The key whose value the record has. */
  readonly copies?: EngineKey | undefined;
  /** Whether to merge the record with the stored one, as for a write from another replica. */
  readonly merges?: boolean;
}

/** Writes a record, reading synchronously from disk if necessary. Returns the record's memtable reference. */
export function put(
  engine: Engine,
  key: EngineKey,
  record: TorcRecord,
  { merges = false, copies }: PutOptions = {},
): number {
  engine.admit(record.siblings[0]?.tombstone === true);
  const view = new RecordView();
  return engine.withLoaded(() => {
    const source = copies && engine.read(copies, view) ? engine.writer.findSource(copies, view.bytes, view.end) : 0;
    const sourceBytes = view.bytes;
    const found = engine.read(key, view);
    const had = found && !winningSiblingIsTombstone(view.bytes, view.start);
    const after = merges && found ? mergeRecords(decode(view), record) : record;
    const has = after.siblings[0]?.tombstone !== true;
    const bytes = encodeRecord(after);
    const ref = engine.writer.stage(key, view, bytes.length, found);
    if (source !== 0) engine.writer.markAsCopyOf(source, sourceBytes);
    engine.memtable.bytesOf(ref).set(bytes, engine.memtable.recordAt(ref));
    const change = had === has ? KEY_COUNT_UNCHANGED : has ? KEY_COUNT_INCREMENT : KEY_COUNT_DECREMENT;
    engine.writer.publish(ref, key, view, change);
    return ref;
  });
}

function decode({ bytes, start, end }: RecordView): TorcRecord {
  return decodeRecord(bytes, start, end);
}

export function readRecord(engine: Engine, key: EngineKey): TorcRecord | undefined {
  const view = new RecordView();
  return engine.withLoaded(() => (engine.read(key, view) ? decode(view) : undefined));
}

/** Returns the value of the key's winning version as text, or `undefined` if the key is absent or deleted. */
export function readValue(engine: Engine, key: EngineKey | string): string | undefined {
  const winner = readRecord(engine, typeof key === 'string' ? keyOf(key) : key)?.siblings[0];
  return winner === undefined || winner.tombstone === true ? undefined : Buffer.from(winner.value).toString('latin1');
}
