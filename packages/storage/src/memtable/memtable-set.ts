/**
 * The memtables of an engine: the active one takes writes; frozen ones, newest first, are on their way to tables; the one that
 * was flushed last is kept, because what was written lately is asked for and overwritten soonest, and its table is slower.
 *
 * A memtable's memory is used again when its table lives, it is not kept, and nobody reads it any more (`pin`, `unpin`).
 */
import { assert } from '@torc/base/assert';
import type { ChunkPool } from './chunk-pool.ts';
import { Memtable } from './memtable.ts';
import { MemtableOrder } from './memtable-cursor.ts';

/** The state when the memtable was frozen. All of it is durable once the segment `logFloor` takes writes. */
export interface FrozenAt {
  /** Log segments below this hold nothing that is not in this memtable or in older ones. */
  readonly logFloor: number;
  readonly state: ReadonlyMap<number, number>;
  /** Values by bucket; a compaction that drops expired ones before this is flushed changes them. */
  readonly counts: Map<number, number>;
}

export class HeldMemtable {
  readonly memtable: Memtable;
  readonly order: MemtableOrder;
  frozenAt: FrozenAt | undefined;
  /** Once it is flushed: everything in it, and in what is older, stands in tables of this rank or lower. */
  rank = -1;
  #pins = 0;
  #isLetGo = false;

  constructor(memtable: Memtable) {
    this.memtable = memtable;
    this.order = new MemtableOrder(memtable);
  }

  pin(): void {
    this.#pins += 1;
  }

  unpin(): void {
    this.#pins -= 1;
    assert(this.#pins >= 0, 'a memtable is let go as often as it was taken');
    this.#releaseIfFree();
  }

  /** Its table lives, and no new reader comes: the memory goes when the last one does. */
  letGo(): void {
    this.#isLetGo = true;
    this.#releaseIfFree();
  }

  #releaseIfFree(): void {
    if (this.#isLetGo && this.#pins === 0) this.memtable.release();
  }
}

export class MemtableSet {
  readonly #hashKey0: number;
  readonly #hashKey1: number;
  readonly #pool: ChunkPool;
  #active: HeldMemtable;
  #frozen: readonly HeldMemtable[] = [];
  /** Of their entries: asked for before every write, so not added up each time. */
  #frozenBytes = 0;
  #kept: HeldMemtable | undefined;

  constructor(hashKey0: number, hashKey1: number, pool: ChunkPool) {
    this.#hashKey0 = hashKey0;
    this.#hashKey1 = hashKey1;
    this.#pool = pool;
    this.#active = this.#fresh();
  }

  get active(): HeldMemtable {
    return this.#active;
  }

  /** Newest first; another array at every change. */
  get frozen(): readonly HeldMemtable[] {
    return this.#frozen;
  }

  /** The memtable that was flushed last: a cache of what stands in tables now. None that was flushed is newer. */
  get kept(): Memtable | undefined {
    return this.#kept?.memtable;
  }

  /** For when something that it holds is dropped from the tables. */
  letKeptGo(): void {
    this.#kept?.letGo();
    this.#kept = undefined;
  }

  get heldBytes(): number {
    let bytes = this.#active.memtable.heldBytes + (this.#kept?.memtable.heldBytes ?? 0);
    for (const { memtable } of this.#frozen) bytes += memtable.heldBytes;
    return bytes;
  }

  /** Bytes of entries that are in no table yet. */
  get usedBytes(): number {
    return this.#active.memtable.usedBytes + this.#frozenBytes;
  }

  /** The active memtable takes nothing more; a fresh one does. */
  freeze(at: FrozenAt): HeldMemtable {
    const held = this.#active;
    // The memory of three is planned for: where one waits already, this one and the next take it.
    if (this.#frozen.length > 0) this.letKeptGo();
    held.frozenAt = at;
    this.#frozen = [held, ...this.#frozen];
    this.#frozenBytes += held.memtable.usedBytes;
    this.#active = this.#fresh();
    return held;
  }

  /** The oldest frozen memtable has become a table. */
  flushed(held: HeldMemtable, rank: number): void {
    held.rank = rank;
    assert(this.#frozen.at(-1) === held, 'memtables are flushed oldest first');
    this.#frozen = this.#frozen.slice(0, -1);
    this.#frozenBytes -= held.memtable.usedBytes;
    // An empty one makes nothing stale.
    if (held.memtable.count === 0) return held.letGo();
    this.letKeptGo();
    if (this.#frozen.length < 2) this.#kept = held;
    else held.letGo();
  }

  #fresh(): HeldMemtable {
    return new HeldMemtable(new Memtable(this.#hashKey0, this.#hashKey1, this.#pool));
  }
}
