/**
 * Computes how a write changes the live bytes, which eviction compares with a database's budget. A key counts with the
 * size of its name plus that of its record. A tombstone counts as 0.
 */
import { winningSiblingExpiresAtMs, winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { KEY_COUNT_DECREMENT, KEY_COUNT_UNCHANGED } from './commit-log/entry.ts';
import type { EngineKey } from './key.ts';
import type { Memtable } from './memtable/memtable.ts';
import type { RecordView } from './read/record-view.ts';

/** `deltaBytes` is wrong on a follower, which does not read the old record. A listener must not use the engine. */
type ResizeListener = (bucket: number, position: number, deltaBytes: number, hasExpiry: boolean) => void;

/** Returns the extra size that is charged to a database's budget for the record at `at`, beyond its stored size. */
type ExtraBytesOf = (bytes: Uint8Array, at: number) => number;

/** A write may change the old record in place, so it calls the reporter both before and after the change. */
export class LiveBytesReporter {
  readonly #listener: ResizeListener;
  readonly #extraBytesOf: ExtraBytesOf;
  #replacedExtraBytes = 0;
  #unpatchedBytes = 0;

  constructor(listener: ResizeListener, extraBytesOf: ExtraBytesOf) {
    this.#listener = listener;
    this.#extraBytesOf = extraBytesOf;
  }

  beforeStage({ bytes, start, end }: RecordView): void {
    this.#replacedExtraBytes = start < Math.min(end, bytes.length) ? this.#extraBytesOf(bytes, start) : 0;
  }

  /** `change` is the write's effect on the count of live keys, and `oldBytes` is the size of the replaced record. */
  published(memtable: Memtable, ref: number, key: EngineKey, change: number, oldBytes: number): void {
    const bytes = memtable.bytesOf(ref);
    const at = memtable.recordAt(ref);
    const keyBytes = key.end - key.start;
    const isValue = !winningSiblingIsTombstone(bytes, at);
    const wasValue = change === KEY_COUNT_UNCHANGED ? isValue : change === KEY_COUNT_DECREMENT;
    const addedBytes = isValue ? keyBytes + memtable.recordBytes(ref) + this.#extraBytesOf(bytes, at) : 0;
    const removedBytes = wasValue ? keyBytes + oldBytes + this.#replacedExtraBytes : 0;
    this.#listener(key.bucket, key.position, addedBytes - removedBytes, winningSiblingExpiresAtMs(bytes, at) !== 0);
  }

  beforePatch(memtable: Memtable, ref: number): void {
    this.#unpatchedBytes = memtable.recordBytes(ref) + this.#extraBytesAt(memtable, ref);
  }

  /** `ref` and `sizeBytes` describe the record after the patch. */
  patched(memtable: Memtable, ref: number, sizeBytes: number): void {
    const words = memtable.wordsOf(ref);
    const keyAt = memtable.keyAt(ref);
    const deltaBytes = sizeBytes + this.#extraBytesAt(memtable, ref) - this.#unpatchedBytes;
    this.#listener(words.getUint16(keyAt), words.getUint32(keyAt + 2), deltaBytes, false);
  }

  #extraBytesAt(memtable: Memtable, ref: number): number {
    return this.#extraBytesOf(memtable.bytesOf(ref), memtable.recordAt(ref));
  }
}
