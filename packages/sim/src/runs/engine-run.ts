/**
 * Runs a bare storage engine through writes, merges of remote versions, flushes, compactions, restarts and long-lived
 * snapshots, and compares it with a map that applies the same record rules. Every write is committed at once, so a
 * crash between two steps loses nothing even while jobs are running, and the expected state is known exactly.
 *
 * With `flips`, the run also corrupts tables. A read may then report damage, but must never return a wrong value.
 */
import { InvariantError } from '@torc/base/assert';
import { asciiBytes } from '@torc/base/bytes';
import { CodecError, DamageError, DiskError } from '@torc/base/errors';
import type { PlantedBug } from '@torc/base/ports/probe';
import { decodeRecord, encodedRecordBytes, encodeRecordInto } from '@torc/base/record/codec';
import { isLive } from '@torc/base/record/visibility';
import { siblingCount, winningSiblingIsLive } from '@torc/base/record/encoded-record';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { highestStamp } from '@torc/base/record/version-vector';
import { recordAfterWrite } from '@torc/base/record/write';
import { KEY_COUNT_INCREMENT, KEY_COUNT_DECREMENT, KEY_COUNT_UNCHANGED } from '@torc/storage/commit-log/entry';
import { CURSOR_AT_END, type Cursor, CURSOR_NEEDS_DISK_READ } from '@torc/storage/cursor';
import { Engine } from '@torc/storage/engine';
import { EngineKey, KEY_PREFIX_BYTES } from '@torc/storage/key';
import type { EngineOptions } from '@torc/storage/options';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { SimClock } from '../clock.ts';
import { SimulatedCrash } from '../crash.ts';
import { SimDisk } from '../disk/disk.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { Scheduler } from '../scheduler.ts';
import { randomEngineOptions, createEnginePorts } from './engine-setup.ts';
import type { RunUntilPromiseSettles } from './retry-after-disk-read.ts';
import { listStoredNames } from './name-listing.ts';

export interface StorageEngineRunOptions {
  readonly seed: number;
  readonly steps: number;
  /** Whether to flip bits in tables during the run. */
  readonly flips: boolean;
  /** Whether to list the keys through the key index after every step. */
  readonly listsNames?: boolean;
  readonly planted?: readonly PlantedBug[];
}

export interface StorageEngineRunResult {
  readonly violations: readonly string[];
  readonly reached: ReadonlyMap<string, number>;
  readonly damaged: number;
}

const KEYS = 40;
const BUCKET = 0;
const SELF = 1;
const SILENT = { durable(): void {}, refused(): void {}, stopped(): void {} };

/** The live versions of a key, indexed by the id of the write (node and timestamp). */
type Answers = ReadonlyMap<string, string>;

interface HeldSnapshot {
  readonly snapshot: Snapshot;
  readonly cursor: Cursor;
  /** The model's contents when the snapshot was taken, by key. */
  readonly expected: ReadonlyMap<string, Answers>;
  readonly takenMs: number;
  readonly shown: Map<string, TorcRecord>;
  begun: boolean;
  ended: boolean;
}

export class StorageEngineRun {
  readonly #options: StorageEngineRunOptions;
  readonly #random: SimRandom;
  readonly #scheduler = new Scheduler();
  readonly #probe: SimCoverageAndFaultProbe;
  readonly #settings: EngineOptions;
  readonly #model = new Map<number, TorcRecord>();
  readonly #violations: string[] = [];
  readonly #view = new RecordView();
  #clock: SimClock;
  #disk: SimDisk;
  #held: HeldSnapshot | undefined;
  #stamp = 1;
  #incarnation = 0;
  #damaged = 0;
  #flipped = false;

  constructor(options: StorageEngineRunOptions) {
    this.#options = options;
    this.#random = new SimRandom(options.seed).fork('engine run');
    const random = this.#random.fork('probe');
    this.#probe = new SimCoverageAndFaultProbe({ random, cruelty: 0.2, planted: options.planted ?? [] });
    const drawn = randomEngineOptions(this.#random.fork('settings'));
    // Use small tables, so that the bottom level of the LSM tree has many of them and rewriting that level takes
    // several compaction steps.
    this.#settings = { ...drawn, tableBytes: 1024, scrubBytesPerSecond: 0 };
    this.#clock = new SimClock(this.#scheduler, { wallStartMs: 1_800_000_000_000 });
    this.#disk = new SimDisk({ clock: this.#clock, random: this.#random.fork('disk') });
  }

  async run(): Promise<StorageEngineRunResult> {
    let left = this.#options.steps;
    while (left > 0 && this.#violations.length === 0) {
      const before = left;
      left = await this.#runIncarnation(left);
      // If no step ran, the engine failed to open because its files are damaged. That ends the run.
      if (left === before) break;
    }
    return { violations: this.#violations, reached: this.#probe.counts, damaged: this.#damaged };
  }

  async #runIncarnation(steps: number): Promise<number> {
    this.#incarnation += 1;
    const clock = this.#clock;
    const disk = this.#disk;
    disk.onCrash(() => clock.kill());
    const settle: RunUntilPromiseSettles = (work) => this.#scheduler.settle(disk.alive(work));
    let left = steps;
    try {
      const random = this.#random.fork(`life ${this.#incarnation}`);
      const ports = createEnginePorts({ clock, disk, random, probe: this.#probe });
      const engine = await settle(Engine.open(ports, this.#settings, SILENT));
      engine.setPurgeRule(() => ({ horizon: this.#stamp, wallMs: clock.wallMs() }));
      await this.#checkAll(engine, settle, `after start ${this.#incarnation}`);
      let goesOn = true;
      while (goesOn && left > 0 && this.#violations.length === 0) {
        left -= 1;
        goesOn = await this.#step(engine, random, settle);
        if (this.#options.listsNames === true) await this.#checkNames(engine, left % 2 === 0, settle);
      }
      if (this.#violations.length === 0) await this.#finishScan(engine, settle);
      if (this.#violations.length === 0) await this.#checkAll(engine, settle, 'before a restart');
      if (random.chance(0.5)) await settle(engine.close());
    } catch (error) {
      if (!(error instanceof SimulatedCrash)) this.#reportError(error);
    }
    this.#held = undefined;
    this.#clock = new SimClock(this.#scheduler, { wallStartMs: clock.wallMs() });
    this.#disk = disk.restart('dropped', { label: String(this.#incarnation), clock: this.#clock });
    return left;
  }

  /**
   * Runs one random step of the workload. Returns false if the chosen step is a restart of the engine, which the caller
   * performs.
   */
  async #step(engine: Engine, random: SimRandom, settle: RunUntilPromiseSettles): Promise<boolean> {
    const dice = random.below(100);
    if (dice < 45) for (let n = 1 + random.below(6); n > 0; n -= 1) await this.#put(engine, random, settle);
    else if (dice < 60) await this.#checkKey(engine, random.below(KEYS), settle);
    else if (dice < 72) await this.#scheduler.runFor(random.chance(0.1) ? 1500 : random.fraction() * 8);
    else if (dice < 80) await settle(engine.flush());
    else if (dice < 84) await settle(engine.compact());
    else if (dice < 95) await this.#continueScan(engine, random, settle);
    else if (dice < 97 && this.#options.flips) this.#flip(random);
    else return dice < 98;
    return true;
  }

  /** Applies a local write, a deletion, or the merge of a version that another replica wrote. */
  async #put(engine: Engine, random: SimRandom, settle: RunUntilPromiseSettles): Promise<void> {
    const number = random.below(random.chance(0.5) ? 8 : KEYS);
    const key = engineKey(number);
    const before = await this.#read(engine, key, settle, true);
    if (before === 'damaged') return;
    this.#stamp = Math.max(this.#stamp, highestStamp(before?.vector ?? [])) + 1;
    const isRemote = random.chance(0.4);
    const seen = !isRemote || random.chance(0.3) ? before : undefined;
    const dot = { actor: isRemote ? 2 + random.below(2) : SELF, stamp: this.#stamp };
    const value = asciiBytes(`${number}:${this.#stamp}:${'v'.repeat(random.below(150))}`);
    const deletes = !isRemote && random.chance(0.15);
    const version = deletes
      ? { value: new Uint8Array(0), tombstone: true as const }
      : { value, ...(!isRemote && random.chance(0.1) ? { expiresAtMs: this.#clock.wallMs() + random.below(60) } : {}) };
    const record = recordAfterWrite(seen, version, dot, { lineageFloor: 0 });
    const after = isRemote && before !== undefined ? mergeRecords(before, record) : record;
    const change = changeOf(before, after);
    // Read the record again, because its location in the engine may have changed while it was being loaded.
    engine.withLoaded(() => engine.read(key, this.#view));
    const ref = engine.writer.stage(key, this.#view, encodedRecordBytes(after), false);
    encodeRecordInto(after, engine.memtable.bytesOf(ref), engine.memtable.recordAt(ref));
    engine.writer.publish(ref, key, this.#view, change);
    engine.commitNow();
    const old = this.#model.get(number);
    this.#model.set(number, isRemote && old !== undefined ? mergeRecords(old, record) : record);
  }

  /**
   * Reads a record from the engine. Set `again` if the caller will repeat the read synchronously afterwards. The record
   * is then always loaded into memory first, so that the repeated read needs no disk access.
   */
  async #read(
    engine: Engine,
    key: EngineKey,
    settle: RunUntilPromiseSettles,
    again = false,
  ): Promise<TorcRecord | undefined | 'damaged'> {
    const view = this.#view;
    const look = (): TorcRecord | undefined =>
      engine.read(key, view) ? decodeRecord(view.bytes, view.start, view.end) : undefined;
    try {
      try {
        if (!again) return look();
      } catch (error) {
        if (!(error instanceof NeedsDisk)) throw error;
      }
      await settle(engine.load([key], view));
      return engine.withLoaded(look);
    } catch (error) {
      if (error instanceof CodecError) {
        this.#violations.push(`a read returned an invalid record: ${error.message}`);
        return 'damaged';
      }
      if (!(error instanceof DamageError) || !this.#flipped) throw error;
      this.#damaged += 1;
      return 'damaged';
    }
  }

  async #checkKey(
    engine: Engine,
    number: number,
    settle: RunUntilPromiseSettles,
  ): Promise<TorcRecord | undefined | 'damaged'> {
    const record = await this.#read(engine, engineKey(number), settle);
    if (record === 'damaged') return record;
    const wallMs = this.#clock.wallMs();
    const problem = difference(answersOf(record, wallMs), answersOf(this.#model.get(number), wallMs));
    if (problem !== undefined) this.#violations.push(`key ${number}: ${problem}`);
    return record;
  }

  async #checkAll(engine: Engine, settle: RunUntilPromiseSettles, where: string): Promise<void> {
    let values = 0;
    let damaged = false;
    const counted = engine.valueCount(BUCKET);
    for (let number = 0; number < KEYS; number += 1) {
      const record = await this.#checkKey(engine, number, settle);
      if (record === 'damaged') damaged = true;
      else if (isValue(record)) values += 1;
    }
    if (damaged) return;
    // The keys were read over several event-loop turns, in which a compaction may have dropped expired values.
    if (engine.valueCount(BUCKET) < counted) await this.#checkAll(engine, settle, where);
    else if (counted !== values)
      this.#violations.push(`${where} the value count is ${counted}, but reads return ${values} values`);
  }

  async #checkNames(engine: Engine, isReverse: boolean, settle: RunUntilPromiseSettles): Promise<void> {
    engine.parts.keyIndex.start(BUCKET);
    const scope = { db: BUCKET, positions: [{ from: 0, to: 0xffffffff }] };
    const listed = await settle(listStoredNames(engine, scope, { from: new Uint8Array(0), isReverse }));
    const wallMs = this.#clock.wallMs();
    for (const [number, record] of listed === undefined ? [] : this.#model) {
      const header = listed?.find(({ name }) => name === keyText(number))?.header;
      const isListed = header !== undefined && winningSiblingIsLive(header, 0, wallMs);
      // The header of a record with siblings does not show whether one of the others is live.
      if (!isListed && header !== undefined && siblingCount(header, 0) > 1) continue;
      if (isListed !== answersOf(record, wallMs).size > 0)
        this.#violations.push(`the key index ${isListed ? 'has the deleted' : 'lacks'} key ${number}`);
    }
  }

  /** Takes a snapshot if none is open, then advances its scan or finishes it. */
  async #continueScan(engine: Engine, random: SimRandom, settle: RunUntilPromiseSettles): Promise<void> {
    if (this.#held === undefined) {
      const takenMs = this.#clock.wallMs();
      const snapshot = engine.snapshots.take();
      const expected = new Map<string, Answers>();
      for (const [number, record] of this.#model) expected.set(keyText(number), answersOf(record, takenMs));
      const cursor = snapshot.cursor();
      this.#held = { snapshot, cursor, expected, takenMs, shown: new Map(), begun: false, ended: false };
    }
    if (random.chance(0.3)) await this.#finishScan(engine, settle);
    else await this.#scan(engine, this.#held, random.below(12), settle);
  }

  async #scan(engine: Engine, held: HeldSnapshot, entries: number, settle: RunUntilPromiseSettles): Promise<void> {
    const { cursor, shown } = held;
    const none = new Uint8Array(0);
    for (let left = entries; left > 0 && !held.ended;) {
      const code = held.begun ? cursor.next() : cursor.seek(none, 0, 0);
      if (code === CURSOR_NEEDS_DISK_READ) {
        await settle(engine.provide(cursor));
        continue;
      }
      held.begun = true;
      left -= 1;
      held.ended = code === CURSOR_AT_END;
      if (held.ended) break;
      const key = String.fromCharCode(...cursor.keyBytes.subarray(cursor.keyStart + KEY_PREFIX_BYTES, cursor.keyEnd));
      if (shown.has(key)) this.#violations.push(`a snapshot shows ${key} twice`);
      shown.set(key, decodeRecord(cursor.recordBytes, cursor.recordStart, cursor.recordEnd));
    }
  }

  async #finishScan(engine: Engine, settle: RunUntilPromiseSettles): Promise<void> {
    const held = this.#held;
    this.#held = undefined;
    if (held === undefined) return;
    try {
      await this.#scan(engine, held, Number.POSITIVE_INFINITY, settle);
    } catch (error) {
      if (!(error instanceof DamageError) || !this.#flipped) throw error;
      this.#damaged += 1;
      return;
    } finally {
      held.snapshot.close();
    }
    for (const [key, expected] of held.expected) {
      const problem = difference(answersOf(held.shown.get(key), held.takenMs), expected);
      if (problem !== undefined) this.#violations.push(`a snapshot, key ${key}: ${problem}`);
    }
    for (const key of held.shown.keys()) {
      if (!held.expected.has(key))
        this.#violations.push(`a snapshot shows ${key}, which was written after it was taken`);
    }
  }

  #flip(random: SimRandom): void {
    const tables = this.#disk.inspect().filter(({ path }) => /^table-\d+$/.test(path));
    if (tables.length === 0) return;
    const { path, sizeBytes } = random.pick(tables);
    this.#disk.flipBit(path, random.below(sizeBytes), random.below(8));
    this.#flipped = true;
  }

  #reportError(error: unknown): void {
    if (error instanceof DamageError) {
      if (this.#flipped) this.#damaged += 1;
      else this.#violations.push(`damage reported although no bit was flipped: ${error.message}`);
    } else if (error instanceof InvariantError) {
      this.#violations.push(`invariant violated: ${error.message}`);
    } else if (error instanceof DiskError) {
      this.#violations.push(`disk error without an injected fault: ${error.message}`);
    } else {
      throw error;
    }
  }
}

function keyText(number: number): string {
  return `k${number}`;
}

function engineKey(number: number): EngineKey {
  const bytes = asciiBytes(keyText(number));
  return new EngineKey().pointAt(BUCKET, bytes, 0, bytes.length);
}

/** Returns the live versions. Expired versions and tombstones are omitted, whether or not they have been purged. */
function answersOf(record: TorcRecord | undefined, wallMs: number): Answers {
  const live = (record?.siblings ?? []).filter((sibling) => isLive(sibling, wallMs));
  return new Map(live.map(({ dot, value }) => [`${dot.actor}@${dot.stamp}`, String.fromCharCode(...value)]));
}

function difference(shown: Answers, expected: Answers): string | undefined {
  for (const [dot, value] of expected) {
    const other = shown.get(dot);
    if (other === undefined) return `it lacks the version ${dot}`;
    if (other !== value) return `the version ${dot} answers ${other}, not ${value}`;
  }
  for (const dot of shown.keys()) if (!expected.has(dot)) return `it shows ${dot}, which is gone or was never there`;
  return undefined;
}

function isValue(record: TorcRecord | undefined): boolean {
  const winner = record?.siblings[0];
  return winner !== undefined && winner.tombstone !== true;
}

function changeOf(before: TorcRecord | undefined, after: TorcRecord): number {
  if (isValue(before) === isValue(after)) return KEY_COUNT_UNCHANGED;
  return isValue(after) ? KEY_COUNT_INCREMENT : KEY_COUNT_DECREMENT;
}
