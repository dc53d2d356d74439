/**
 * Overwrites local records with those of another replica. Nothing is merged, even if the local record is newer.
 *
 * If the other replica does not have a key, the local record is replaced with the absent record.
 */
import { copyBetweenDataViews, dataViewOf } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { ABSENT_RECORD, isAbsent } from '@torc/storage/absent-record';
import { KEY_COUNT_INCREMENT } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import { type EngineKey, KEY_PREFIX_BYTES } from '@torc/storage/key';
import { RECORD_FROM_ACTIVE_MEMTABLE, RecordView } from '@torc/storage/read/record-view';
import { keyCountDeltaOfWrite } from './record-publisher.ts';

export class LocalRecordOverwriter {
  readonly #engine: Engine;
  readonly #view = new RecordView();
  /** The source buffer of the last record, cached because the records of an append share one buffer. */
  #from: Uint8Array = ABSENT_RECORD;
  #words: DataView = dataViewOf(ABSENT_RECORD);

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /**
   * Replaces the key's record with `from[start, end)`. `knownChange` is the resulting change in the number of stored
   * values. Without it the old record must be read, which may throw `NEEDS_DISK_ERROR`, so call this inside
   * `withLoaded`. With it, the old record is assumed to have `oldBytes`.
   */
  put(
    key: EngineKey,
    from: Uint8Array,
    start: number,
    end: number,
    knownChange?: number,
    oldBytes: number = end - start,
  ): void {
    const engine = this.#engine;
    if (from !== this.#from) {
      this.#from = from;
      this.#words = dataViewOf(from);
    }
    const isLogEntry = key.bytes === from && key.end === start && key.start >= KEY_PREFIX_BYTES;
    if (isLogEntry && engine.writer.overwrite(key, this.#words, end)) return;
    const view = this.#view;
    if (knownChange !== undefined)
      view.assume(engine.memtable.find(key), knownChange === KEY_COUNT_INCREMENT ? 0 : oldBytes);
    const change =
      knownChange ?? this.#changeOf(key, this.#find(key) === true, !winningSiblingIsTombstone(from, start));
    const ref = engine.writer.stage(key, view, end - start, view.from === RECORD_FROM_ACTIVE_MEMTABLE);
    const { memtable } = engine;
    copyBetweenDataViews(this.#words, start, end, memtable.wordsOf(ref), memtable.recordAt(ref));
    engine.writer.publish(ref, key, view, change);
  }

  /** Deletes the key by writing a synthetic tombstone, which also hides the key's records in older SSTables. */
  putAbsent(key: EngineKey): void {
    const view = this.#view;
    const found = this.#engine.withLoaded(() => this.#find(key));
    // Write nothing if the key has no record, or is already marked as absent.
    if (found === false || (found === true && isAbsent(view.bytes, view.start))) return;
    this.put(key, ABSENT_RECORD, 0, ABSENT_RECORD.length);
  }

  /**
   * Looks up the key's record. Returns `damaged` instead of throwing, so that a damaged record can be overwritten like
   * any other.
   */
  #find(key: EngineKey): boolean | 'damaged' {
    try {
      return this.#engine.readStored(key, this.#view);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#view.clear();
      return 'damaged';
    }
  }

  /**
   * Returns how the write changes the database's count of stored values: -1, 0 or 1. If the key lies in a key range
   * that is being deleted as a whole, its old value is ignored. The range deletion has already subtracted that value
   * from the count.
   */
  #changeOf(key: EngineKey, found: boolean, isValue: boolean): number {
    const { bytes, start } = this.#view;
    const { dropping } = this.#engine.parts;
    const wasValue = found && !winningSiblingIsTombstone(bytes, start) && !(dropping.any && dropping.has(key));
    return keyCountDeltaOfWrite(wasValue, isValue);
  }
}
