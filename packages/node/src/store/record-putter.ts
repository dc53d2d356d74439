/**
 * Puts records in place as they are elsewhere, whatever is here: nothing is merged, and what was here may have been newer.
 *
 * An absent key is a tombstone that nobody wrote: its stamp is the lowest there is, so it is newer than nothing, and any horizon forgets it.
 */
import { copyWords, wordsOf } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { encodeRecord } from '@torc/base/record/codec';
import { winnerIsTombstone, winnerStamp } from '@torc/base/record/single';
import { ADDS_VALUE } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import { type EngineKey, KEY_PREFIX_BYTES } from '@torc/storage/key';
import { FROM_ACTIVE, RecordView } from '@torc/storage/read/record-view';
import { changeOf } from './record-store.ts';

/** Of what no client wrote. No node has this actor, and no write has this stamp. */
export const NOBODY = { actor: 0, stamp: 1 } as const;

const ABSENT: Uint8Array = encodeRecord({
  vector: [{ actor: NOBODY.actor, since: NOBODY.stamp, upto: NOBODY.stamp }],
  siblings: [{ dot: NOBODY, tombstone: true, value: new Uint8Array(0) }],
}).slice();

/** Whether the record says no more than that there is none. */
export function isAbsent(bytes: Uint8Array, start: number): boolean {
  return winnerStamp(bytes, start) === NOBODY.stamp && winnerIsTombstone(bytes, start);
}

export class RecordPutter {
  readonly #engine: Engine;
  readonly #view = new RecordView();
  /** The array that the last record came from: the records of an append share it. */
  #from: Uint8Array = ABSENT;
  #words: DataView = wordsOf(ABSENT);

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /**
   * The record `[start, end)` is the key's from now on. `knownChange`: its effect on the number of values. Without that
   * the old record is read, which throws `NEEDS_LOAD` where `Engine.read` does: so within `withLoaded`.
   */
  put(key: EngineKey, from: Uint8Array, start: number, end: number, knownChange?: number): void {
    const engine = this.#engine;
    if (from !== this.#from) {
      this.#from = from;
      this.#words = wordsOf(from);
    }
    const isLogEntry = key.bytes === from && key.end === start && key.start >= KEY_PREFIX_BYTES;
    if (isLogEntry && engine.overwrite(key, this.#words, end)) return;
    const view = this.#view;
    if (knownChange !== undefined) view.assume(engine.memtable.find(key), knownChange === ADDS_VALUE ? 0 : end - start);
    const change = knownChange ?? this.#changeOf(key, this.#find(key) === true, !winnerIsTombstone(from, start));
    const ref = engine.stage(key, view, end - start, view.from === FROM_ACTIVE);
    const { memtable } = engine;
    copyWords(this.#words, start, end, memtable.wordsOf(ref), memtable.recordAt(ref));
    engine.publish(ref, key, view, change);
  }

  /** The key has no record from now on, and no older one comes back. */
  putAbsent(key: EngineKey): void {
    const view = this.#view;
    const found = this.#engine.withLoaded(() => this.#find(key));
    // Nothing to hide: then nothing is written.
    if (found === false || (found === true && isAbsent(view.bytes, view.start))) return;
    this.put(key, ABSENT, 0, ABSENT.length);
  }

  /** A damaged record is replaced like any other. */
  #find(key: EngineKey): boolean | 'damaged' {
    try {
      return this.#engine.readForWrite(key, this.#view);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#view.clear();
      return 'damaged';
    }
  }

  /** The change in the number of values. One that is being forgotten just now is counted out already. */
  #changeOf(key: EngineKey, found: boolean, isValue: boolean): number {
    const { bytes, start } = this.#view;
    const { dropping } = this.#engine.parts;
    const wasValue = found && !winnerIsTombstone(bytes, start) && !(dropping.any && dropping.has(key));
    return changeOf(wasValue, isValue);
  }
}
