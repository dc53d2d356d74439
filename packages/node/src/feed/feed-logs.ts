/**
 * Reads and writes the heads and entries of change feeds in the engine. Nothing is cached, so rollbacks need no code.
 */
import { assert } from '@torc/base/assert';
import { ByteWriter } from '@torc/base/byte-writer';
import { writeU32 } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { encodeRecord } from '@torc/base/record/codec';
import { winningSiblingIsTombstone, winningSiblingValueOffset } from '@torc/base/record/encoded-record';
import { ABSENT_RECORD } from '@torc/storage/absent-record';
import { KEY_COUNT_DECREMENT, KEY_COUNT_INCREMENT, KEY_COUNT_UNCHANGED } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import { EngineKey, feedBucketOf } from '@torc/storage/key';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import { LocalRecordOverwriter } from '../store/local-record-overwriter.ts';
import {
  decodeEntry,
  decodeHead,
  type LogEntry,
  type LogHead,
  type LogId,
  logKeyOf,
  writeEntry,
  writeHead,
} from './feed-records.ts';

/** These records are never merged, so all have the same version. */
const EMPTY_RECORD = recordOf(1, false);
const VALUE_LENGTH_OFFSET = 8;

interface EntrySummary extends Omit<LogEntry, 'changes'> {
  readonly sizeBytes: number;
}

export class FeedLogs {
  /** The newest log batch that had not been committed when one of its records was read. */
  pendingBatch = 0;
  readonly #engine: Engine;
  readonly #overwriter: LocalRecordOverwriter;
  readonly #key = new EngineKey();
  readonly #view = new RecordView();
  readonly #record = new ByteWriter();

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#overwriter = new LocalRecordOverwriter(engine);
  }

  /** Whether this node stores any head or entry of the database. */
  exist(db: number): boolean {
    return this.#engine.valueCount(feedBucketOf(db)) > 0;
  }

  /** It may block on the disk. */
  head(log: LogId): LogHead | undefined {
    return this.#engine.withLoaded(() => this.#read(log, undefined, decodeHead));
  }

  loadHead(log: LogId): Promise<LogHead | undefined> {
    return this.#load(log, undefined, decodeHead);
  }

  /** `use` must not keep the entry's bytes. */
  loadEntry<T>(log: LogId, number: number, use: (entry: LogEntry) => T): Promise<T | undefined> {
    return this.#load(log, number, (bytes, start, end) => use(decodeEntry(bytes, start, end)));
  }

  /** Like `loadEntry`, but with the size of the record instead of the changes. */
  async loadSummary(log: LogId, number: number): Promise<EntrySummary | 'damaged' | undefined> {
    try {
      return await this.#load(log, number, (bytes, start, end) => {
        const { check, timeMs } = decodeEntry(bytes, start, end);
        return { check, timeMs, sizeBytes: EMPTY_RECORD.length + end - start };
      });
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      return 'damaged';
    }
  }

  putHead(log: LogId, head: LogHead, isNew = false): void {
    writeHead(this.#beginRecord(), head);
    this.#putRecord(logKeyOf(log, undefined, this.#key), isNew ? KEY_COUNT_INCREMENT : KEY_COUNT_UNCHANGED);
  }

  /** The entry must be new. Returns the size of its record. */
  putEntry(log: LogId, number: number, entry: LogEntry): number {
    assert(entry.changes.length > 0, 'an entry names at least one change');
    writeEntry(this.#beginRecord(), entry);
    this.#putRecord(logKeyOf(log, number, this.#key), KEY_COUNT_INCREMENT);
    return this.#record.end;
  }

  /** The head must exist. */
  removeHead(log: LogId): void {
    const key = logKeyOf(log, undefined, this.#key);
    this.#overwriter.put(key, ABSENT_RECORD, 0, ABSENT_RECORD.length, KEY_COUNT_DECREMENT);
  }

  /** The entries must exist. With a stamp they get ordinary tombstones, and otherwise the absent record. */
  removeEntries(log: LogId, entries: readonly { number: number; sizeBytes: number }[], stamp?: number): void {
    const tombstone = stamp === undefined ? ABSENT_RECORD : recordOf(stamp, true);
    for (const { number, sizeBytes } of entries) {
      const key = logKeyOf(log, number, this.#key);
      this.#overwriter.put(key, tombstone, 0, tombstone.length, KEY_COUNT_DECREMENT, sizeBytes);
    }
  }

  #beginRecord(): ByteWriter {
    this.#record.end = 0;
    this.#record.raw(EMPTY_RECORD);
    return this.#record;
  }

  #putRecord(key: EngineKey, change: number): void {
    const { bytes, end } = this.#record;
    writeU32(bytes, VALUE_LENGTH_OFFSET, end - EMPTY_RECORD.length);
    this.#overwriter.put(key, bytes, 0, end, change);
  }

  async #load<T>(log: LogId, number: number | undefined, decode: ValueDecoder<T>): Promise<T | undefined> {
    try {
      return this.#read(log, number, decode);
    } catch (error) {
      if (error !== NEEDS_DISK_ERROR) throw error;
    }
    await this.#engine.load([logKeyOf(log, number)], new RecordView());
    return this.#engine.withLoaded(() => this.#read(log, number, decode));
  }

  /** Only heads are worth caching. */
  #read<T>(log: LogId, number: number | undefined, decode: ValueDecoder<T>): T | undefined {
    const [key, view] = [logKeyOf(log, number, this.#key), this.#view];
    if (!(number === undefined ? this.#engine.read(key, view) : this.#engine.readForWrite(key, view))) return undefined;
    const { bytes, start, end } = view;
    this.pendingBatch = Math.max(this.pendingBatch, view.pendingBatch);
    if (winningSiblingIsTombstone(bytes, start)) return undefined;
    return decode(bytes, winningSiblingValueOffset(bytes, start), end);
  }
}

type ValueDecoder<T> = (bytes: Uint8Array, start: number, end: number) => T;

function recordOf(stamp: number, tombstone: boolean): Uint8Array {
  const sibling = { dot: { actor: 0, stamp }, value: new Uint8Array(0), ...(tombstone && { tombstone }) };
  return encodeRecord({ vector: [{ actor: 0, since: stamp, upto: stamp }], siblings: [sibling] }).slice();
}
