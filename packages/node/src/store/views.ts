/** Reusable objects for read results and write arguments, so that the hot path allocates nothing per request. */
import { copyBytes, copyBetweenDataViews, dataViewOf } from '@torc/base/bytes';
import { STRING, type ValueType } from '@torc/base/record/value-type';
import type { SiblingWithoutDot } from '@torc/base/record/write';
import { copyToSlab } from '@torc/base/slab';
import { absenceIdOf } from './absence.ts';

type Writable<T> = { -readonly [K in keyof T]: T[K] };

const NO_BYTES = new Uint8Array(0);
/**
 * After a value has been copied, the reference to its source buffer is dropped only if the buffer is larger than this.
 * This is the size of a socket read buffer. Socket read buffers are reused, so dropping a reference to one would free
 * no memory.
 */
const KEEP_BYTES = 64 * 1024;

/** From this size on, a single copy repays the creation of a view of its source. */
const MIN_VIEWED_BYTES = 2048;

/** The result of a read. Its bytes are in the storage engine's memory, so copy them before calling the engine again. */
export class KeyReadResultView {
  /** Whether there is a live value. */
  live = false;
  /** False during a read of metadata only. A cross-slot command then does not fetch an omitted value. */
  needsValue = true;
  /** True during a read that uses only a few bytes of the value, which therefore does not make its command large. */
  isPartial = false;
  /**
   * The commit log batch that must be committed before this read's result is sent, or 0 if the read need not wait. It
   * can be set even if the key is absent.
   */
  pendingBatch = 0;
  bytes: Uint8Array = NO_BYTES;
  /** A `DataView` of `bytes`, which allows faster copying. `undefined` unless such a view was already available. */
  words: DataView | undefined = undefined;
  valueStart = 0;
  valueEnd = 0;
  /** The expiry time in ms since 1970. 0 means never. */
  expiresAtMs = 0;
  /** The type of a live value. The value of a collection is its head. */
  type: ValueType = STRING;

  /**
   * Fills this read result from `version`, a value that the caller already has in memory, instead of from the storage
   * engine. Pass `undefined` if the key is absent. Returns whether there is a value.
   */
  show(version: Pick<SiblingWithoutDot, 'expiresAtMs' | 'type' | 'value'> | undefined, pendingBatch = 0): boolean {
    this.pendingBatch = pendingBatch;
    this.live = version !== undefined;
    if (version === undefined) return false;
    const { expiresAtMs = 0, type = STRING, value } = version;
    this.type = type;
    this.bytes = value;
    this.words = undefined;
    this.valueStart = 0;
    this.valueEnd = value.length;
    this.expiresAtMs = expiresAtMs;
    return true;
  }
}

/** The version that a write will store. The value's bytes must not change until the write returns. */
export class ValueVersionToWrite {
  bytes: Uint8Array = NO_BYTES;
  valueStart = 0;
  valueEnd = 0;
  /** The expiry time in ms since 1970. 0 means never. */
  expiresAtMs = 0;
  tombstone = false;
  type: ValueType = STRING;
  /** The operation id, if the client sent one with the write. It is used to recognize retries of the same write. */
  id: Uint8Array | undefined;
  /**
   * The size of the stored value that this value is a copy or an edit of, or 0. A value up to that size is accepted
   * even if it exceeds the value size limit.
   */
  storedBytes = 0;
  /** Like `storedBytes`, for the number of siblings. Merges can give a key more of them than a write may. */
  storedSiblings = 0;
  /** The memtable entry in which the value lies (`PointWriter.findSource`), or 0. A write set need not copy it then. */
  source = 0;

  value(bytes: Uint8Array, start: number, end: number, expiresAtMs: number): this {
    // Assign only if the array differs, to avoid V8's write barrier. The values of pipelined commands usually share one
    // array.
    if (this.bytes !== bytes) this.bytes = bytes;
    this.valueStart = start;
    this.valueEnd = end;
    this.expiresAtMs = expiresAtMs;
    this.tombstone = false;
    this.type = STRING;
    this.id = undefined;
    this.storedBytes = 0;
    this.storedSiblings = 0;
    this.source = 0;
    return this;
  }

  /**
   * Declares that the value is a copy or an edit of a stored value of this size. It may then be as large as that value,
   * even if the size limit has since been lowered.
   */
  fromStored(storedBytes: number, storedSiblings = 0): this {
    this.storedBytes = storedBytes;
    this.storedSiblings = storedSiblings;
    return this;
  }

  borrowedFrom(source: number): this {
    this.source = source;
    return this;
  }

  /** Declares the type of the value, which is otherwise a string. */
  typed(type: ValueType): this {
    this.type = type;
    return this;
  }

  deletion(): this {
    this.bytes = NO_BYTES;
    this.valueStart = 0;
    this.valueEnd = 0;
    this.expiresAtMs = 0;
    this.tombstone = true;
    this.type = STRING;
    this.id = undefined;
    this.storedSiblings = 0;
    this.source = 0;
    return this;
  }

  /** The deletion of a key that has no value (`absence.ts`). `version` is the key's `RecordStore.stampOf`. */
  absence(version: number): this {
    return this.deletion().named(absenceIdOf(version));
  }

  /** No other tombstone is written with an id. */
  get isAbsence(): boolean {
    return this.tombstone && this.id !== undefined;
  }

  /**
   * Returns this write as a standalone version object, with its own copy of the value. `firstStamp` is the timestamp by
   * which the version is ranked among concurrent versions. If it is 0, the version is ranked by the timestamp of its
   * write.
   */
  version(firstStamp: number): SiblingWithoutDot {
    const version: Writable<SiblingWithoutDot> = { value: copyToSlab(this.bytes, this.valueStart, this.valueEnd) };
    if (this.tombstone) version.tombstone = true;
    if (this.expiresAtMs !== 0) version.expiresAtMs = this.expiresAtMs;
    if (this.id !== undefined) version.id = this.id;
    if (this.type !== STRING) version.type = this.type;
    if (firstStamp !== 0) version.firstStamp = firstStamp;
    return version;
  }

  /** Sets this write's operation id, an optional client-chosen id by which retries of the write are recognized. */
  named(id: Uint8Array | undefined): this {
    this.id = id;
    return this;
  }
}

/**
 * Copies the values of writes into their stored records. Consecutive values usually come from the same input buffer,
 * and a `DataView` of that buffer lets them be copied a word at a time. Creating the view does not pay off for a single
 * value, so it is created only when a second value comes from the same buffer.
 */
export class ValueBytesCopier {
  #from: Uint8Array = NO_BYTES;
  #words: DataView | undefined;

  /** Copies the version's value into `into` at offset `at`. `words` must be a `DataView` of `into`. */
  copy({ bytes, valueStart, valueEnd }: ValueVersionToWrite, into: Uint8Array, words: DataView, at: number): void {
    if (bytes !== this.#from) {
      this.#from = bytes;
      this.#words = undefined;
      if (valueEnd - valueStart < MIN_VIEWED_BYTES) return copyBytes(bytes, valueStart, valueEnd, into, at);
    }
    this.#words ??= dataViewOf(bytes);
    copyBetweenDataViews(this.#words, valueStart, valueEnd, words, at);
  }

  /**
   * Drops the reference to the last source buffer if it is large, so that it can be garbage-collected. A buffer no
   * larger than a socket read buffer stays referenced, because those are reused.
   */
  forget(): void {
    if (this.#from.length <= KEEP_BYTES) return;
    this.#from = NO_BYTES;
    this.#words = undefined;
  }
}
