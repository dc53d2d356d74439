/**
 * Writes the rows of search indexes, and reads and writes their build records (`docs/internals/formats/index-rows.md`).
 * Each slot group has one *build record*, which lists the indexes that have rows in it.
 *
 * 1. A leader keeps the rows of every listed index equal to their documents, whether its build is complete or not.
 * 2. A slot group has rows of an unlisted index only while its record says that it has garbage.
 * 3. A flush mark hides a build record together with the rows and the documents, so the index is then built again.
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { latin1Text } from '@torc/base/bytes';
import { CodecError, DamageError, DiskError } from '@torc/base/errors';
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import {
  type BlindWriteMetadata,
  recordSizeAfterBlindWrite,
  winningSiblingIsTombstone,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import { writeRecordHeaderForNewKey } from '@torc/base/record/in-place';
import { STRING } from '@torc/base/record/value-type';
import { ABSENT_RECORD, ABSENT_RECORD_VERSION_DOT } from '@torc/storage/absent-record';
import { ENTRY_HEADER_BYTES } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import type { SlotGroupRange } from '@torc/storage/flush-marks/mark';
import { type EngineKey, isRowBucket } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import { buildKeyOf, ROW_NAME_AT } from '@torc/storage/term-index/row-key';
import { keyCountDeltaOfWrite } from '../store/record-publisher.ts';
import type { RunningCommand } from '../store/running-command.ts';

export interface BuildRecord {
  readonly hasGarbage: boolean;
  /** For the id of each listed index, whether all its documents in the slot group have rows. */
  readonly builds: ReadonlyMap<number, boolean>;
}

export const NO_BUILDS: BuildRecord = { hasGarbage: false, builds: new Map() };
/** Makes the leader free all rows of the slot group, and build its indexes again. */
export const ALL_GARBAGE: BuildRecord = { hasGarbage: true, builds: new Map() };
/** The record may be readable again later, so it must be replaced before a row is skipped or freed because of it. */
export const UNREADABLE: BuildRecord = { ...ALL_GARBAGE };

const VERSION = 1;
const LOADED_AT_ONCE = 64;
const MAX_SHARED_RECORDS = 64;

/** These records are never merged, so only their stamps matter. */
const VERSION_OF_RECORDS: BlindWriteMetadata = {
  actor: 0,
  lineageFloor: 0,
  stamp: 0,
  tombstone: false,
  expiresAtMs: 0,
  id: undefined,
  valueBytes: 0,
  firstStamp: 0,
  type: STRING,
};

/** The size of a pending row in a log entry, without its document's name. */
export const PENDING_ENTRY_BYTES: number =
  ENTRY_HEADER_BYTES + ROW_NAME_AT + recordSizeAfterBlindWrite(1, VERSION_OF_RECORDS);

export type BuildWatcher = (db: number, group: number, record: BuildRecord) => void;

export class RowStore {
  /** They are called in the middle of each write of a build record. */
  readonly watchers: Set<BuildWatcher> = new Set();
  readonly #engine: Engine;
  readonly #running: RunningCommand;
  readonly #view = new RecordView();
  readonly #version = { ...VERSION_OF_RECORDS };
  /** By database and slot group. The engine reports every change, so a follower's copy is right too. */
  #cached: (BuildRecord | undefined)[][] = [];
  /** Most slot groups have equal records, which share one object. */
  readonly #shared = new Map<string, BuildRecord>();
  #lastWrite = { batch: 0, refusedBatches: 0 };

  /** `onAppear` is called, possibly in the middle of a write, when build records may have arrived. */
  constructor(engine: Engine, running: RunningCommand, onAppear: () => void) {
    this.#engine = engine;
    this.#running = running;
    engine.parts.termIndex.listener = {
      written: (db, group, bytes, start, end) => {
        this.#forget(db, group);
        for (const watcher of this.watchers) watcher(db, group, this.#decode(bytes, start, end));
        onAppear();
      },
      marked: (db, group) => this.#forget(db, group),
      replaced: () => {
        this.#cached = [];
        if ([...engine.parts.counts.all()].some(([bucket, count]) => isRowBucket(bucket) && count !== 0)) onAppear();
      },
    };
  }

  /** The newest log batch that has changed what a search finds, or 0 if it has been rolled back. */
  get lastBatch(): number {
    return this.#lastWrite.refusedBatches === this.#engine.refusedBatches ? this.#lastWrite.batch : 0;
  }

  /** It blocks on the disk unless the record has been loaded. Equal records are usually the same object. */
  buildsOf(db: number, group: number): BuildRecord {
    const cached = (this.#cached[db] ??= Array.from({ length: SLOT_GROUP_COUNT }, () => undefined));
    if (cached[group] !== undefined) return cached[group];
    const view = this.#view;
    const found = this.#find(buildKeyOf(db, group));
    if (found === 'unreadable') return UNREADABLE;
    return (cached[group] = found ? this.#decode(view.bytes, view.start, view.end) : NO_BUILDS);
  }

  async loadBuilds({ db, first, last }: SlotGroupRange): Promise<void> {
    const lacking: number[] = [];
    const cached = this.#cached[db];
    for (let group = first; group <= last; group += 1) if (cached?.[group] === undefined) lacking.push(group);
    while (lacking.length > 0) {
      const groups = lacking.splice(-LOADED_AT_ONCE);
      await this.load(groups.map((group) => buildKeyOf(db, group)));
      for (const group of groups) this.buildsOf(db, group);
    }
  }

  /** Damage is left to the reads that follow. */
  async load(keys: readonly EngineKey[]): Promise<void> {
    try {
      await this.#engine.load(keys, new RecordView());
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
    }
  }

  putBuilds(db: number, group: number, { hasGarbage, builds }: BuildRecord): void {
    const key = buildKeyOf(db, group);
    const out = new ByteWriter(2 + 9 * builds.size);
    out.u8(VERSION);
    out.u8(Number(hasGarbage));
    for (const [id, isComplete] of builds) {
      out.u53(id);
      out.u8(Number(isComplete));
    }
    // The stamp is above that of the current flush mark, and not above that of the next.
    const stamp = Math.max(this.#stampOfMark(key), ABSENT_RECORD_VERSION_DOT.stamp) + 1;
    this.put(key, hasGarbage || builds.size > 0 ? out.written : undefined, stamp);
  }

  /** Without a value, it deletes the record. It may block on the disk, because the counts need the old record. */
  put(key: EngineKey, value: Uint8Array | undefined, stamp = 0): void {
    const [engine, view, version] = [this.#engine, this.#view, this.#version];
    const found = this.#find(key);
    const wasValue = found === true && !winningSiblingIsTombstone(view.bytes, view.start);
    if (value === undefined && !wasValue && found !== 'unreadable') return;
    version.stamp = stamp;
    version.valueBytes = value?.length ?? 0;
    const sizeBytes = value === undefined ? ABSENT_RECORD.length : recordSizeAfterBlindWrite(1, version);
    const ref = engine.writer.stage(key, view, sizeBytes, wasValue && value !== undefined);
    const { memtable } = engine;
    const at = memtable.recordAt(ref);
    if (value === undefined) memtable.bytesOf(ref).set(ABSENT_RECORD, at);
    else memtable.bytesOf(ref).set(value, writeRecordHeaderForNewKey(memtable.wordsOf(ref), at, version));
    if (this.#running.isActive) this.#running.wrote(key.end - key.start + sizeBytes);
    engine.writer.publish(ref, key, view, keyCountDeltaOfWrite(wasValue, value !== undefined));
    this.#noteWrite();
  }

  #find(key: EngineKey): boolean | 'unreadable' {
    try {
      return this.#engine.withLoaded(() => this.#engine.readForWrite(key, this.#view));
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      this.#view.assume(this.#engine.memtable.find(key), 0);
      return 'unreadable';
    }
  }

  /** While a mark is unreadable, so is every record that it may hide. */
  #stampOfMark(key: EngineKey): number {
    try {
      return this.#engine.flushMarks.stampOf(key);
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      return this.#engine.flushMarks.highestStamp;
    }
  }

  #forget(db: number, group: number): void {
    const cached = this.#cached[db];
    if (cached === undefined) return;
    cached[group] = undefined;
    this.#noteWrite();
  }

  #noteWrite(): void {
    this.#lastWrite.batch = this.#engine.openBatch;
    this.#lastWrite.refusedBatches = this.#engine.refusedBatches;
  }

  #decode(bytes: Uint8Array, start: number, end: number): BuildRecord {
    if (winningSiblingIsTombstone(bytes, start)) return NO_BUILDS;
    const value = bytes.subarray(winningSiblingValueOffset(bytes, start), end);
    if (this.#shared.size > MAX_SHARED_RECORDS) this.#shared.clear();
    return this.#shared.getOrInsertComputed(latin1Text(value), () => decodeBuildRecord(value));
  }
}

function decodeBuildRecord(value: Uint8Array): BuildRecord {
  try {
    const reader: ByteReader = new ByteReader('build record', value);
    reader.require(reader.u8() === VERSION, 'unknown version');
    const hasGarbage = reader.u8() !== 0;
    const builds = new Map<number, boolean>();
    while (!reader.isDone) builds.set(reader.u53(), reader.u8() !== 0);
    return { hasGarbage, builds };
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return ALL_GARBAGE;
  }
}
