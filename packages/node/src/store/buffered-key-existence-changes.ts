/**
 * Says how a write set (`write-set.ts`) changes the set of keys, for commands that count or list them. It is built on
 * demand, and examines each write only once. The clock must stand still while it is in use.
 */
import { winningSiblingIsLive, winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import type { Engine } from '@torc/storage/engine';
import { EngineKey } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';

export interface BufferedWrite {
  readonly bucket: number;
  readonly tombstone: boolean;
  /** The buffered write of the same key that this one replaces. */
  readonly previous: BufferedWrite | undefined;
}

export interface BufferedWrites {
  readonly all: readonly BufferedWrite[];
  /** The key is valid until the next call. */
  keyAt(index: number): EngineKey;
  has(key: EngineKey): boolean;
}

interface AddedKey {
  readonly writeIndex: number;
  readonly key: EngineKey;
}

export class BufferedKeyExistenceChanges {
  readonly writes: BufferedWrites;
  /** The written keys whose newest stored version is not live. A later write may have deleted them again. */
  readonly added: AddedKey[] = [];
  /** For each examined write, its effect on the number of keys: 1, 0 or -1. */
  readonly #effects: number[] = [];
  readonly #totals = new Map<number, number>();
  readonly #view = new RecordView();

  constructor(writes: BufferedWrites) {
    this.writes = writes;
  }

  /** The change in a database's number of keys, by the writes that have been examined. */
  countOf(db: number): number {
    return this.#totals.get(db) ?? 0;
  }

  /** Examines one more write. Returns false if there was none. Throws `NEEDS_DISK_ERROR` as `Engine.read` does. */
  examineNext(engine: Engine, wallMs: number): boolean {
    const writeIndex = this.#effects.length;
    const write = this.writes.all[writeIndex];
    if (write === undefined) return false;
    let wasCounted = write.previous?.tombstone === false;
    if (write.previous === undefined) {
      const view = this.#view;
      const key = this.writes.keyAt(writeIndex);
      wasCounted = engine.read(key, view) && !winningSiblingIsTombstone(view.bytes, view.start);
      if (!wasCounted || !winningSiblingIsLive(view.bytes, view.start, wallMs))
        this.added.push({ writeIndex, key: copyOf(key) });
    }
    const effect = Number(!write.tombstone) - Number(wasCounted);
    this.#effects.push(effect);
    this.#totals.set(write.bucket, this.countOf(write.bucket) + effect);
    return true;
  }

  /** Call before the write set drops all but its first `count` writes. */
  truncate(count: number): void {
    while (this.#effects.length > count) {
      const effect = this.#effects.pop() as number;
      const { bucket } = this.writes.all[this.#effects.length] as BufferedWrite;
      this.#totals.set(bucket, this.countOf(bucket) - effect);
    }
    while ((this.added.at(-1)?.writeIndex ?? -1) >= count) this.added.pop();
  }
}

function copyOf({ bucket, bytes, start, end }: EngineKey): EngineKey {
  return new EngineKey().pointAt(bucket, bytes.slice(start, end), 0, end - start);
}
