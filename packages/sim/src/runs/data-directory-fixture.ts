/**
 * A small data directory with tables, manifest and log, and its expected contents. Used by runs that corrupt a copy of
 * it and check the result.
 */
import { DamageError } from '@torc/base/errors';
import type { PlantedBug } from '@torc/base/ports/probe';
import { composeNode } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';
import type { EngineOptions } from '@torc/storage/options';
import { SimClock } from '../clock.ts';
import { SimDisk, type DiskImage } from '../disk/disk.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import type { SimRandom } from '../random.ts';
import { Scheduler } from '../scheduler.ts';
import { retryAfterDiskRead } from './retry-after-disk-read.ts';
import { createEnginePorts } from './engine-setup.ts';
import { keyBytesForIndex } from './node-checker.ts';

/**
 * Engine options under which no compaction runs, so that the tables stay unchanged during the checks. The test
 * directory has three sorted runs besides the bottom level. With these options, that is too little to trigger a
 * compaction.
 */
const ENGINE: EngineOptions = {
  ...DEFAULT_NODE_OPTIONS.engine,
  reserveBytes: 0,
  segmentBytes: 600,
  // Disable log preallocation, and with it the reuse of old log files. A bit flipped in the unused part of a reused
  // file is harmless and would go undetected, but the test requires every flip to be detected.
  aheadBytes: 0,
  memoryBytes: 8 * 1024,
  memtableBytes: 64 * 1024,
  blockBytes: 128,
  tableBytes: 512,
  tierRuns: 3,
  upperShare: 4,
  scrubBytesPerSecond: 0,
};
const WRITES = 30;
/** The node flushes its memtable when the total number of writes reaches each of these values. */
const FLUSHES: readonly number[] = [6, 11, 16, 24];
const SILENT = { durable(): void {}, refused(): void {}, stopped(): void {} };
const KEYS = 6;

/**
 * The values that a key has had, newest last. `mayMiss` is the number of newest values that might not have been
 * durable, and that recovery is therefore allowed to lose.
 */
interface Expected {
  readonly values: string[];
  mayMiss: number;
}

export class DataDirectoryFixture {
  readonly violations: string[] = [];
  readonly reached: Map<string, number> = new Map();
  readonly #random: SimRandom;
  readonly #planted: readonly PlantedBug[];
  readonly #clean: boolean;
  readonly #expected = new Map<number, Expected>();
  #lastBatch = 0;

  /**
   * `clean` says how the node that writes the test directory ends: with a clean shutdown if true, and by being killed
   * if false.
   */
  constructor(random: SimRandom, clean: boolean, planted: readonly PlantedBug[]) {
    this.#random = random;
    this.#clean = clean;
    this.#planted = planted;
  }

  /**
   * Builds the directory: writes in several batches and log segments, with flushes in between and a compaction of the
   * first tables.
   */
  async build(): Promise<DiskImage> {
    const scheduler = new Scheduler();
    const ports = this.ports(scheduler);
    const disk = new SimDisk(ports);
    const node = await scheduler.settle(this.open(disk, ports.clock));
    for (let n = 0; n < WRITES; n += 1) {
      if (FLUSHES.includes(n)) {
        await scheduler.settle(node.flush());
        await scheduler.settle(node.engine.compact());
      }
      const key = this.#random.below(KEYS);
      const value = `${n}:${'v'.repeat(this.#random.below(60))}`;
      await retryAfterDiskRead(
        node,
        [keyBytesForIndex(key)],
        (work) => scheduler.settle(work),
        () => this.#write(node, key, value),
      );
      if (n === WRITES - 1 || this.#random.chance(0.6)) await scheduler.runFor(1);
    }
    // Give the engine time to remove unreferenced files.
    await scheduler.runFor(200);
    if (this.#clean) await scheduler.settle(node.close());
    return disk.snapshot('kept');
  }

  #write(node: TorcNode, key: number, value: string): void {
    const bytes = keyBytesForIndex(key);
    const raw = Uint8Array.from(value, (c) => c.charCodeAt(0));
    node.keyspace.write(0, bytes, 0, bytes.length, new ValueVersionToWrite().value(raw, 0, raw.length, 0));
    const expected = this.#expected.get(key) ?? { values: [], mayMiss: 0 };
    expected.values.push(value);
    this.#expected.set(key, expected);
    if (this.#clean) return;
    // Recovery may discard the newest log batch as a torn write, but no earlier batch. So when a new batch begins,
    // reset `mayMiss`, each key's count of writes that a crash is allowed to lose.
    if (node.engine.openBatch !== this.#lastBatch) for (const other of this.#expected.values()) other.mayMiss = 0;
    this.#lastBatch = node.engine.openBatch;
    expected.mayMiss += 1;
  }

  /**
   * Reads every key, and records a violation for each wrong value. Returns the number of reads that failed with a
   * corruption error.
   */
  compareAll(node: TorcNode, change: string): number {
    let damaged = 0;
    for (const [key, expected] of this.#expected) {
      try {
        node.withLoaded(() => this.#compare(node, key, expected, change));
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
        damaged += 1;
      }
    }
    return damaged;
  }

  #compare(node: TorcNode, key: number, { values, mayMiss }: Expected, change: string): void {
    const bytes = keyBytesForIndex(key);
    const view = new KeyReadResultView();
    const found = node.keyspace.read(0, bytes, 0, bytes.length, view);
    const answer = found ? String.fromCharCode(...view.bytes.subarray(view.valueStart, view.valueEnd)) : undefined;
    const allowed = values.slice(-1 - mayMiss);
    if (answer === undefined ? mayMiss >= values.length : allowed.includes(answer)) return;
    this.violations.push(`${change}: key ${key} answers ${answer ?? 'nothing'}, not ${values.at(-1)}`);
  }

  open(disk: SimDisk, clock: SimClock): Promise<TorcNode> {
    const random = this.#random.fork('probe');
    const probe = new SimCoverageAndFaultProbe({ random, cruelty: 0, planted: this.#planted, counts: this.reached });
    const ports = createEnginePorts({ clock, disk, probe, random: this.#random.fork('node') });
    return composeNode(ports, SILENT, { ...DEFAULT_NODE_OPTIONS, engine: ENGINE });
  }

  ports(scheduler: Scheduler = new Scheduler()): { clock: SimClock; random: SimRandom } {
    const clock = new SimClock(scheduler, { wallStartMs: 1_800_000_000_000 });
    return { clock, random: this.#random.fork('disk') };
  }
}
