/**
 * Caches the records of keys whose newest version is in a table. The engine calls `remove` when a key is written, so a
 * cached record is never stale.
 *
 * Entries are appended to a log of chunks and indexed by hash tables, with no object per entry. Eviction is CLOCK
 * (second chance), one chunk at a time: when the cache is full, the oldest chunk is reused as the newest. Its
 * referenced entries move to its front and lose their reference bit, and the others are evicted. At most a quarter of
 * the chunk is retained, which guarantees progress.
 *
 * Invariants:
 * 1. Between calls, `bytes` (chunks and hash tables) never exceeds the limit.
 * 2. After `put` or `remove`, no older record of that key is found, even if `put` did not cache the new one.
 * 3. A ref and its bytes are valid until the next `put`, `clear` or `resize`. After `lend`, the bytes stay valid.
 */
import { type EngineKey, KEY_PREFIX_BYTES } from '../key.ts';
import { entryBytes, MAX_CHUNK_BYTES, RecordArena, addBytesToArenaRef } from './record-arena.ts';
import { ShardedHashIndex } from './sharded-hash-index.ts';

const MIN_CHUNK_BYTES = 4096;

/**
 * The cache allocates memory in chunks. They are sized so that at least this many fit in the cache's memory limit, but
 * are never smaller than `MIN_CHUNK_BYTES`.
 */
const CHUNKS_PER_LIMIT = 8;

/**
 * Entries larger than this fraction of a cache chunk are not cached. They would evict many other entries, and the block
 * cache can serve them instead.
 */
const MAX_ENTRY_SHARE = 1 / 8;

/**
 * When the cache is full, it reuses its oldest memory chunk and keeps that chunk's recently read entries. They may fill
 * at most this fraction of the chunk.
 */
const MAX_KEPT_SHARE = 1 / 4;

export class RecordCache {
  hits = 0;
  misses = 0;
  #arena = new RecordArena();
  readonly #index = new ShardedHashIndex();
  #limitBytes = 0;
  #chunkBytes = MIN_CHUNK_BYTES;
  #count = 0;

  constructor(limitBytes: number) {
    this.resize(limitBytes);
  }

  get limitBytes(): number {
    return this.#limitBytes;
  }

  get bytes(): number {
    return this.#arena.bytes + this.#index.bytes;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * Returns the address (`ref`) of the key's cache entry, or 0 if there is none. `hash` is the key's `keyHash`, a u32.
   */
  find(key: EngineKey, hash: number): number {
    const table = this.#index.tableOf(hash);
    for (let at = table.first(hash); ; at = table.next(at)) {
      const ref = table.refAt(at);
      if (ref === 0) {
        this.misses += 1;
        return 0;
      }
      if (table.hashAt(at) === hash && this.#arena.holds(ref, key)) {
        this.hits += 1;
        this.#arena.markReferenced(ref);
        return ref;
      }
    }
  }

  bytesOf(ref: number): Uint8Array {
    return this.#arena.bytesOf(ref);
  }

  recordAt(ref: number): number {
    return this.#arena.recordAt(ref);
  }

  recordEnd(ref: number): number {
    return this.#arena.recordEnd(ref);
  }

  /** Returns a DataView of `bytesOf(ref)`, and guarantees that the record in those bytes is never overwritten. */
  lend(ref: number): DataView {
    return this.#arena.lend(ref);
  }

  /** Caches a copy of the record in `[start, end)`. The source must not be this cache's own memory. */
  put(key: EngineKey, hash: number, record: Uint8Array, start: number, end: number): void {
    const length = entryBytes(KEY_PREFIX_BYTES + key.end - key.start, end - start);
    if (length > this.#chunkBytes * MAX_ENTRY_SHARE || !this.#makeRoom(length)) {
      this.remove(key, hash);
      return;
    }
    const ref = this.#arena.append(key, hash, record, start, end);
    const at = this.#slotOf(key, hash);
    if (at >= 0) {
      this.#index.tableOf(hash).replace(at, ref);
    } else {
      this.#index.insert(hash, ref);
      this.#count += 1;
    }
    this.#dropToLimit();
  }

  /**
   * Removes the key from the cache, and returns whether it was cached. The entry's memory is not freed until the chunk
   * that holds it is reused.
   */
  remove(key: EngineKey, hash: number): boolean {
    const at = this.#slotOf(key, hash);
    if (at < 0) return false;
    this.#index.tableOf(hash).remove(at);
    this.#count -= 1;
    return true;
  }

  clear(): void {
    this.#arena = new RecordArena();
    this.#index.clear();
    this.#count = 0;
  }

  resize(limitBytes: number): void {
    this.#limitBytes = limitBytes;
    this.#chunkBytes = chunkBytesFor(limitBytes);
    this.#dropToLimit();
    this.#index.shrink();
  }

  #slotOf(key: EngineKey, hash: number): number {
    const table = this.#index.tableOf(hash);
    for (let at = table.first(hash); ; at = table.next(at)) {
      const ref = table.refAt(at);
      if (ref === 0) return -1;
      if (table.hashAt(at) === hash && this.#arena.holds(ref, key)) return at;
    }
  }

  /**
   * Makes space for an entry of `length` bytes. Returns false if the cache's memory limit is too small for even one
   * chunk.
   */
  #makeRoom(length: number): boolean {
    const log = this.#arena;
    while (!log.fits(length)) {
      if (this.bytes + this.#chunkBytes <= this.#limitBytes && log.canAddChunk) log.addChunk(this.#chunkBytes);
      else if (log.chunks === 0) return false;
      else if (log.chunkBytes(log.oldestChunk) === this.#chunkBytes) this.#reuseOldest();
      else this.#dropOldest();
    }
    this.#index.shrinkNext();
    return true;
  }

  /**
   * Evicts the entries of the cache's oldest memory chunk. Recently read entries are kept, up to `keptShare` of the
   * chunk's size, and are moved to the front of the chunk. Returns the number of bytes kept.
   */
  #empty(keptShare: number): number {
    const log = this.#arena;
    const chunk = log.oldestChunk;
    const keptLimit = log.chunkBytes(chunk) * keptShare;
    const end = log.endRef(chunk);
    const first = log.firstRef(chunk);
    let kept = 0;
    for (let ref = first, length = 0; ref < end; ref = addBytesToArenaRef(ref, length)) {
      length = log.entryBytesAt(ref);
      const hash = log.hashOf(ref);
      const at = this.#index.slotOf(hash, ref);
      if (at < 0) continue;
      const table = this.#index.tableOf(hash);
      if (log.isReferenced(ref) && kept + length <= keptLimit) {
        const to = addBytesToArenaRef(first, kept);
        log.moveDown(ref, to);
        table.replace(at, to);
        kept += length;
      } else {
        table.remove(at);
        this.#count -= 1;
      }
    }
    return kept;
  }

  #reuseOldest(): void {
    this.#arena.reclaimOldest();
    this.#arena.recycleOldest(this.#empty(MAX_KEPT_SHARE));
  }

  #dropOldest(): void {
    this.#empty(0);
    this.#arena.dropOldest();
  }

  #dropToLimit(): void {
    while (this.bytes > this.#limitBytes && this.#arena.chunks > 0) this.#dropOldest();
    if (this.bytes > this.#limitBytes) this.clear();
  }
}

/** Returns the largest power of two that is at most an eighth of the limit, clamped to 4 KiB to 1 MiB. */
function chunkBytesFor(limitBytes: number): number {
  let bytes = MAX_CHUNK_BYTES;
  while (bytes > MIN_CHUNK_BYTES && bytes * CHUNKS_PER_LIMIT > limitBytes) bytes /= 2;
  return bytes;
}
