/**
 * Reads the live keys of a backup's share from a snapshot, as batches for `torc export`.
 *
 * 1. A value of any size is serialized in parts, so memory is bounded by a batch and the largest string or element.
 * 2. The keys are listed without their large values and pages. Damage there affects only its key, which is reported.
 * 3. A batch is limited in bytes and in records visited, so it may be empty without being the last.
 * 4. Reading is paced as background work of the kind `backup`.
 */
import { assert } from '@torc/base/assert';
import { asciiBytes } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import {
  siblingCount,
  winningSiblingExpiresAtMs,
  winningSiblingIsLive,
  winningSiblingType,
  winningSiblingValueLength,
} from '@torc/base/record/encoded-record';
import { HASH, STRING } from '@torc/base/record/value-type';
import { liveSiblings } from '@torc/base/record/visibility';
import { Hash } from '@torc/collections/types/hash';
import type { KeyFilter } from '../acl/rights.ts';
import { type RdbValueSections, writeRdbUpToSizeLimit } from './sections.ts';
import { STREAM_ENTRIES_PER_RDB_NODE } from './stream-sections.ts';
import { collectionToRdbSections, stringToRdbSections } from './value-sections.ts';
import { TorcLimitError } from '../errors.ts';
import type { TorcNode } from '@torc/node/node';
import type { PacedSlices } from '@torc/node/pacing/background-work-pacer';
import { RecordWalk } from '@torc/node/store/record-walk';
import { RdbOutput } from '@torc/rdb/write/rdb-output';
import { EngineKey, keyRangeOfRingPositions } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { successorKey } from '@torc/storage/sstable/separators';
import { EXPORT_DAMAGED, EXPORT_KEY, EXPORT_MORE, EXPORT_TAKE_BACK, ExportBatch } from '@torc/wire/export-batch';
import { copyOfValue, openCollectionInSnapshot, type StoredHead } from './snapshot-pages.ts';

/** Each record that is visited counts as this many bytes besides its items. */
const RECORD_COST_BYTES = 64;
/** The reader yields to the event loop after this much work, or this much time within a value. */
const SLICE = { bytes: 64 * 1024, ms: 2 };
const BATCH_BYTES: number = 512 * 1024;

export interface ExportOptions {
  /** The databases to export, each with a filter unless all of its keys are wanted. */
  readonly databases: ReadonlyMap<number, KeyFilter | undefined>;
  readonly keepsFieldExpiries: boolean;
}

interface StoredValue extends StoredHead {
  readonly expiresAtMs: number;
  readonly siblingCount: number;
}

type Batches = AsyncGenerator<ExportBatch, void, void>;

export class ExportReader {
  readonly #node: TorcNode;
  readonly #clock: Clock;
  readonly #snapshot: Snapshot;
  readonly #options: ExportOptions;
  readonly #slices: PacedSlices;
  #wallMs: number;
  #out = new RdbOutput();
  #batch = new ExportBatch();
  #recordCount = 0;
  #pauseAt = { bytes: 0, ms: 0 };
  /** Whether the batches have a part of the current key. */
  #hasBegunKey = false;

  /** Values count as expired by the time of this call, as far as another member's clock confirms it. */
  constructor(node: TorcNode, clock: Clock, snapshot: Snapshot, options: ExportOptions) {
    this.#node = node;
    this.#clock = clock;
    this.#snapshot = snapshot;
    this.#options = options;
    this.#slices = node.pacer.slicesOf('backup');
    this.#wallMs = node.wallMs();
  }

  /** Throws a `DamageError` or a `DiskError` if the keys cannot be listed. */
  async *batches({ databases, first, last }: { databases: readonly number[]; first: number; last: number }): Batches {
    const { engine } = this.#node;
    this.#wallMs = await this.#node.confirmTime(this.#wallMs);
    await this.#beginSlice();
    for (const db of databases.filter((one) => this.#options.databases.has(one))) {
      const isWanted = this.#options.databases.get(db);
      const range = keyRangeOfRingPositions(db, first, last);
      const walk = new RecordWalk(engine, this.#snapshot, range, engine.parts.blocks.keysOnly);
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        const { key, recordBytes, recordStart } = walk;
        const mayBeLive =
          winningSiblingIsLive(recordBytes, recordStart, this.#wallMs) || siblingCount(recordBytes, recordStart) > 1;
        if (mayBeLive && isWanted?.(key.bytes, key.start, key.end) !== false) yield* this.#addKey(walk);
        this.#recordCount += 1;
        if (this.#workBytes >= this.#pauseAt.bytes) yield* this.#pause();
      }
    }
    this.#slices.end();
    this.#batch.isLast = true;
    yield this.#batch;
  }

  async *#addKey(keys: RecordWalk): Batches {
    const name = keys.place().key;
    const key = new EngineKey().pointAt(keys.key.bucket, name, 0, name.length);
    this.#hasBegunKey = false;
    try {
      const stored = this.#valueAt(isAtStub(keys) ? await this.#loadRecord(keys) : keys, key);
      if (stored === undefined) return;
      try {
        yield* this.#addValue(stored, STREAM_ENTRIES_PER_RDB_NODE);
      } catch (error) {
        // The stream's entries do not fit into nodes of the usual size.
        if (!(error instanceof TorcLimitError)) throw error;
        this.#takeBackKey();
        yield* this.#addValue(stored, 1);
      }
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#takeBackKey();
      this.#batch.add([EXPORT_DAMAGED, key.bucket, name, asciiBytes(error.message)]);
    }
  }

  async #loadRecord({ cursor }: RecordWalk): Promise<RecordWalk> {
    const { engine } = this.#node;
    const from = cursor.keyBytes.slice(cursor.keyStart, cursor.keyEnd);
    const walk = new RecordWalk(engine, this.#snapshot, { from, to: successorKey(from) }, engine.parts.blocks.uncached);
    assert(await walk.begin(), 'a snapshot has the record of each key that it lists');
    return walk;
  }

  /** Returns a copy of the value that GET would return, if there is one. */
  #valueAt(walk: RecordWalk, key: EngineKey): StoredValue | undefined {
    const { recordBytes: bytes, recordStart: start } = walk;
    if (siblingCount(bytes, start) > 1 && this.#node.keepsSiblings(key.bucket)) {
      const siblings = liveSiblings(walk.record(), 'siblings', this.#wallMs);
      if (siblings[0] === undefined) return undefined;
      const { value, expiresAtMs = 0 } = siblings[0];
      return { key, type: STRING, value: value.slice(), expiresAtMs, siblingCount: siblings.length };
    }
    if (!winningSiblingIsLive(bytes, start, this.#wallMs)) return undefined;
    const [type, expiresAtMs] = [winningSiblingType(bytes, start), winningSiblingExpiresAtMs(bytes, start)];
    return { key, type, value: copyOfValue(walk.cursor), expiresAtMs, siblingCount: 1 };
  }

  async *#addValue(stored: StoredValue, entriesPerNode: number): Batches {
    const { sections, expiringCount } = this.#serialize(stored, entriesPerNode);
    const out = this.#out;
    out.end = 0;
    const steps = writeRdbUpToSizeLimit(sections, out, 0, Infinity);
    while (steps.next().done !== true) {
      if (out.end < SLICE.bytes && this.#clock.monotonicMs() < this.#pauseAt.ms) continue;
      this.#addPart(stored, expiringCount);
      yield* this.#pause();
    }
    this.#addPart(stored, expiringCount);
    if (out.bytes.length > BATCH_BYTES) this.#out = new RdbOutput();
  }

  #serialize(stored: StoredValue, entriesPerNode: number): { sections: RdbValueSections; expiringCount: number } {
    if (stored.type === STRING) return { sections: stringToRdbSections(stored.value), expiringCount: 0 };
    const collection = openCollectionInSnapshot(this.#node.engine, this.#snapshot, stored);
    const options = { nowMs: this.#wallMs, keepsFieldExpiries: this.#options.keepsFieldExpiries, entriesPerNode };
    return {
      sections: collectionToRdbSections(collection, stored.type, options),
      expiringCount: stored.type === HASH ? new Hash(collection, this.#wallMs).expiringCount() : 0,
    };
  }

  #addPart({ key, expiresAtMs, siblingCount: siblings }: StoredValue, expiringCount: number): void {
    const bytes = this.#out.written.slice();
    this.#out.end = 0;
    if (this.#hasBegunKey) this.#batch.add([EXPORT_MORE, bytes]);
    else this.#batch.add([EXPORT_KEY, key.bucket, key.bytes, expiresAtMs, siblings, expiringCount, bytes]);
    this.#hasBegunKey = true;
  }

  #takeBackKey(): void {
    if (this.#hasBegunKey) this.#batch.add([EXPORT_TAKE_BACK]);
    this.#hasBegunKey = false;
  }

  get #workBytes(): number {
    return this.#batch.sizeBytes + this.#recordCount * RECORD_COST_BYTES;
  }

  async *#pause(): Batches {
    this.#slices.end();
    if (this.#workBytes >= BATCH_BYTES) {
      yield this.#batch;
      this.#batch = new ExportBatch();
      this.#recordCount = 0;
    }
    await this.#beginSlice();
  }

  async #beginSlice(): Promise<void> {
    await this.#slices.next();
    this.#pauseAt = { bytes: this.#workBytes + SLICE.bytes, ms: this.#clock.monotonicMs() + SLICE.ms };
  }
}

/** Whether the walk has only the header of a large record. */
function isAtStub({ cursor: { recordBytes, recordStart, recordEnd } }: RecordWalk): boolean {
  return recordEnd - recordStart < RECORD_HEADER_BYTES + winningSiblingValueLength(recordBytes, recordStart);
}
