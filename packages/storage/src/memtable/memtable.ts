/**
 * The memtable holds the newest record of every key written since the previous memtable was frozen. Entries are stored
 * as bytes in an arena and indexed by hash tables, with no object per entry.
 *
 * The index is sharded into 64 hash tables, which keeps each rehash short. With more shards, the headers of the hash
 * tables would not fit in the L1 cache. The top bits of a key's position on the hash ring select its shard. For scans,
 * the keys are also listed by part (`ordered-key-index.ts`). The hash function has a secret seed
 * (`key-hash.ts`), so clients cannot construct collisions.
 *
 * Invariants:
 * 1. An entry is overwritten in place only if all of the following hold:
 *    - The new record has the same padded size as the old one, or is made by a patch that fits the entry's capacity.
 *    - No snapshot can read the entry: it was written by a log batch newer than `protectedBatch`.
 *    - The write can be undone (`BatchUndoLog`): the old record has been copied, or is whole in the commit log.
 * 2. A replaced entry stays in the arena, and the entry that replaced it links to it. A snapshot follows these links to
 *    the newest entry that is not newer than the snapshot's log batch.
 * 3. A frozen memtable never changes. Its newest entries may belong to a log batch that is not yet durable.
 */
import { assert } from '@torc/base/assert';
import { copyBytes, copyBetweenDataViews, matchesBytes } from '@torc/base/bytes';
import { readIsTombstone, readSiblingCount, readWinningSiblingExpiresAtMs } from '@torc/base/record/in-place';
import { MAX_PATCHED_RECORD_BYTES, type RecordPatchView } from '@torc/base/record/patch';
import { winningSiblingType } from '@torc/base/record/encoded-record';
import { COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import type { PendingBatches } from '../commit-log/pending-batches.ts';
import { keyHash } from '../key-hash.ts';
import { EngineKey, KEY_PREFIX_BYTES, writeKeyPrefix } from '../key.ts';
import { Arena, chunkOfArenaRef, offsetOfArenaRef, roundUpToEntryAlignment, prefetchEntries } from './arena.ts';
import { BatchUndoLog, type UndoableMemtable } from './batch-undo-log.ts';
import { OrderedKeyIndex } from './ordered-key-index.ts';
import type { ChunkPool } from './chunk-pool.ts';
import {
  REPLACED_OR_ROLLED_BACK_FLAG,
  ENTRY_HEADER_BYTES,
  entryBytes,
  entryHasKey,
  isEntryReplacedOrRolledBack,
  entryCapacityBytes,
  KEY_LENGTH_MASK,
  RECORD_CAPACITY_UNIT_BYTES,
} from './entry-layout.ts';
import { MemtableHashTable } from './memtable-hash-table.ts';

const TABLE_BITS = 6;

/** The capacity of a patched page is a multiple of this: a full leaf of the default size, with its record header. */
const PAGE_CAPACITY_BYTES = 1088;

/** Maximum spare capacity of a patched head. */
const HEAD_SPARE_BYTES = 512;

/** Maximum number of keys per call to `prefetchEntries`. */
export const MAX_KEYS_PER_PREFETCH = 64;

/**
 * Scratch arrays for `prefetchEntries`. They are module constants so that V8 embeds their addresses in the compiled
 * code, which shortens the loops in `prefetchEntries`.
 */
const HASHES = new Int32Array(MAX_KEYS_PER_PREFETCH);
const TABLES = new Uint8Array(MAX_KEYS_PER_PREFETCH);
const REFS = new Int32Array(MAX_KEYS_PER_PREFETCH);

/** The fields of a lookup result (`RecordView`) that are set when the key is found in a memtable. */
type EntryView = { bytes: Uint8Array; start: number; end: number; ref: number; pendingBatch: number };

export class Memtable implements UndoableMemtable {
  /**
   * Whether a record is copied before it is overwritten in place, so that the write can be undone. If false, an undo
   * restores it from the commit log, which must then contain every write to this memtable.
   */
  savesReplaced = true;
  /** The entries that were logged as copies. An undo cannot restore them from the log, so they are always saved. */
  readonly copies: Set<number> = new Set();
  readonly orderedKeys: OrderedKeyIndex;
  readonly expiries: ChunkExpiries = new ChunkExpiries();
  readonly arena: Arena;
  readonly #tables: MemtableHashTable[] = [];
  readonly #undo = new BatchUndoLog();
  readonly #key0: number;
  readonly #key1: number;
  readonly #scratch = new EngineKey();

  #count = 0;
  #deadBytes = 0;
  #undoBatch = -1;
  /**
   * The number (low 32 bits only) of the newest log batch that an open snapshot can read, or -1 if there is no
   * snapshot. Entries written by that batch or earlier ones must not be overwritten in place.
   */
  #protectedBatch = -1;

  constructor(hashKey0: number, hashKey1: number, pool: ChunkPool) {
    this.#key0 = hashKey0;
    this.#key1 = hashKey1;
    this.arena = new Arena(pool);
    this.orderedKeys = new OrderedKeyIndex(this.arena);
    for (let i = 0; i < 1 << TABLE_BITS; i += 1) this.#tables.push(new MemtableHashTable(pool.spareTables));
  }

  /** Keys held, tombstones included. */
  get count(): number {
    return this.#count;
  }

  /** Total size of the memtable's entries, including those that newer writes have replaced. */
  get usedBytes(): number {
    return this.arena.usedBytes;
  }

  /** Bytes of the newest entry of each key. */
  get liveBytes(): number {
    return this.arena.usedBytes - this.#deadBytes;
  }

  get heldBytes(): number {
    let bytes = this.arena.heldBytes;
    for (const table of this.#tables) bytes += table.bytes;
    return bytes;
  }

  /** The shards of the hash index, which together hold the ref of every key's newest entry. */
  get tables(): readonly MemtableHashTable[] {
    return this.#tables;
  }

  /** Returns the newest entry of the key that the entry at `ref` has, or 0 if all its writes were undone. */
  newestOf(ref: number): number {
    return this.isNewest(ref) ? ref : this.find(this.keyOf(ref, this.#scratch));
  }

  /** Returns the arena address (ref) of the key's newest entry, or 0 if there is none. */
  find(key: EngineKey): number {
    const table = this.#tableOf(key.position);
    const at = this.#slotOf(table, key, this.hashOf(key));
    return at < 0 ? 0 : table.refAt(at);
  }

  /** Whether the entry at `ref` is the newest one of its key. */
  isNewest(ref: number): boolean {
    return !isEntryReplacedOrRolledBack(this.bytesOf(ref), offsetOfArenaRef(ref));
  }

  /**
   * Prefetches the hash slots and entries of these keys into the CPU cache. Consecutive lookups would wait for their
   * cache misses one by one, whereas short loops of independent loads let the CPU overlap them. The hashes are computed
   * in a separate loop, so that more loads fit in the CPU's instruction window.
   */
  prefetch(keys: readonly EngineKey[], count: number): void {
    const tables = this.#tables;
    for (let i = 0; i < count; i += 1) {
      const key = keys[i] as EngineKey;
      HASHES[i] = this.hashOf(key);
      TABLES[i] = key.position >>> (32 - TABLE_BITS);
    }
    for (let i = 0; i < count; i += 1) {
      const table = tables[TABLES[i] as number] as MemtableHashTable;
      REFS[i] = table.refAt(table.first(HASHES[i] as number));
    }
    // Find each key's entry by probing until the stored hash matches. Checking only the first slot is not enough,
    // because collisions displace about a quarter of the keys.
    for (let i = 0; i < count; i += 1)
      REFS[i] = (tables[TABLES[i] as number] as MemtableHashTable).firstWith(HASHES[i] as number);
    prefetchEntries(this.arena.chunks, REFS, 0, count);
  }

  /** Prefetches the key's hash slot into the CPU cache. */
  prefetchSlot(key: EngineKey): void {
    const table = this.#tableOf(key.position);
    REFS[0] = table.refAt(table.first(this.hashOf(key)));
  }

  /** Points `view` at the record of the memtable entry at address `ref`. */
  fillView(ref: number, view: EntryView, pending: PendingBatches): void {
    const words = this.arena.wordsOf(ref);
    const at = offsetOfArenaRef(ref);
    const lengthAndFlags = words.getInt32(at + 8, true);
    view.ref = ref;
    view.pendingBatch = pending.of(words.getUint32(at + 4, true));
    view.bytes = this.arena.bytesOf(ref);
    view.start = at + ENTRY_HEADER_BYTES + (lengthAndFlags & KEY_LENGTH_MASK);
    view.end = view.start + words.getInt32(at + 12, true);
  }

  /**
   * Overwrites a key's record in place, if the new record has the same padded size as the old one. This is a fast path
   * for calling `find`, `stage` and `publish`. `from` must hold the key's prefix, the key and the new record
   * contiguously, ending at offset `end`. Returns `false` and changes nothing if the fast path does not apply.
   */
  overwrite(key: EngineKey, from: DataView, end: number, batch: number): boolean {
    const ref = this.#tableOf(key.position).firstWith(this.hashOf(key));
    if (ref === 0) return false;
    const words = this.arena.wordsOf(ref);
    const at = offsetOfArenaRef(ref);
    const keyStart = key.start - KEY_PREFIX_BYTES;
    const keyBytes = key.end - keyStart;
    if (!entryHasKey(words, at, from, keyStart, keyBytes)) return false;
    const recordAt = at + ENTRY_HEADER_BYTES + keyBytes;
    if (readIsTombstone(words, recordAt) || readIsTombstone(from, key.end)) return false;
    if (!this.#claim(ref, words, at, end - key.end, batch >>> 0)) return false;
    copyBetweenDataViews(from, key.end, end, words, recordAt);
    this.expiries.note(ref, words, recordAt);
    return true;
  }

  /**
   * Finds the version of a key that a snapshot taken at log batch `batch` sees. It starts at the key's newest entry,
   * `newest`, and follows the links to older entries. Returns the address of the first entry written by `batch` or an
   * earlier batch, or 0 if there is none.
   */
  visibleAt(newest: number, batch: number): number {
    let ref = newest;
    while (ref !== 0 && isNewerBatch(this.batchOf(ref), batch)) ref = this.previousOf(ref);
    return ref;
  }

  /**
   * Protects the entries that open snapshots can read from being overwritten in place. Those are the entries written by
   * log batch `batch` or earlier. When this is called, that batch must be durable, and the memtable must not yet
   * contain entries of a later batch. Pass -1 to end the protection when the last snapshot is closed.
   */
  protect(batch: number): void {
    this.#protectedBatch = batch < 0 ? -1 : batch >>> 0;
  }

  /**
   * The first step of a write: reserves space for a key's record, and returns the address (ref) of the entry. The
   * caller must write the record at `recordAt(ref)`, and then call `publish` in the same event-loop turn.
   *
   * Normally a new entry is allocated. The key's existing entry, `found`, is reused instead if the caller permits that
   * with `sameShape` and the entry may be overwritten in place (invariant 1). In that case, the reserved space still
   * holds the old record.
   */
  stage(key: EngineKey, found: number, recordBytes: number, batch: number, sameShape: boolean): number {
    if (found !== 0 && sameShape) {
      if (this.#claim(found, this.wordsOf(found), offsetOfArenaRef(found), recordBytes, batch >>> 0)) return found;
    }
    const keyBytes = KEY_PREFIX_BYTES + key.end - key.start;
    const ref = this.arena.allocate(ENTRY_HEADER_BYTES + keyBytes + recordBytes);
    const bytes = this.arena.bytesOf(ref);
    const at = offsetOfArenaRef(ref);
    const words = this.arena.wordsOf(ref);
    words.setUint32(at, found, true);
    words.setUint32(at + 8, keyBytes, true);
    words.setUint32(at + 12, recordBytes, true);
    writeKeyPrefix(bytes, at + ENTRY_HEADER_BYTES, key.bucket, key.position);
    copyBytes(key.bytes, key.start, key.end, bytes, at + ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES);
    return ref;
  }

  /**
   * Adds an entry that `stage` reserved to the hash index, making it the newest entry of its key. `found` is the
   * address of the key's previous entry, as passed to `stage`.
   */
  publish(ref: number, key: EngineKey, found: number, batch: number): void {
    const words = this.arena.wordsOf(ref);
    const offset = offsetOfArenaRef(ref);
    this.expiries.note(ref, words, offset + ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES + key.end - key.start);
    // An entry that was overwritten in place is already in the index.
    if (ref === found) return;
    words.setUint32(offset + 4, batch, true);
    this.#beginUndo(batch >>> 0);
    this.#undo.recordInsert(ref);
    const table = this.#tableOf(key.position);
    if (found === 0) {
      table.insert(this.hashOf(key), ref);
      this.#count += 1;
      this.orderedKeys.at(key.bucket, key.position).add(ref);
      return;
    }
    table.replace(table.slotOf(this.hashOf(key), found), ref);
    this.#markDead(found, true);
  }

  /**
   * Applies a patch to `found`, the newest entry of its key. `patch.fits` must just have accepted that entry's record.
   * Returns the entry of the result, which is a new one with spare capacity if the record could not be changed in
   * place.
   */
  patch(found: number, patch: RecordPatchView, batch: number): number {
    const bytes = this.arena.bytesOf(found);
    const words = this.arena.wordsOf(found);
    const at = offsetOfArenaRef(found);
    const oldBytes = words.getInt32(at + 12, true);
    const recordAt = this.recordAt(found);
    const { peakBytes, sizeBytes } = patch;
    const fits = peakBytes <= entryCapacityBytes(bytes, at) || (peakBytes === oldBytes && sizeBytes === oldBytes);
    if (fits && this.#beginRewrite(found, words, at, sizeBytes, batch >>> 0)) {
      patch.applyTo(bytes, words, recordAt);
      return found;
    }
    const roomBytes = capacityFor(peakBytes, winningSiblingType(bytes, recordAt) === COLLECTION_PAGE_VALUE_TYPE);
    const key = this.keyOf(found, this.#scratch);
    const ref = this.stage(key, found, roomBytes, batch, false);
    const into = this.arena.wordsOf(ref);
    into.setUint8(offsetOfArenaRef(ref) + 11, roomBytes / RECORD_CAPACITY_UNIT_BYTES);
    into.setUint32(offsetOfArenaRef(ref) + 12, sizeBytes, true);
    copyBetweenDataViews(words, recordAt, recordAt + oldBytes, into, this.recordAt(ref));
    patch.applyTo(this.arena.bytesOf(ref), into, this.recordAt(ref));
    this.publish(ref, key, found, batch);
    return ref;
  }

  /** Discards the undo log. Recovery calls this, because writes replayed from the commit log are never rolled back. */
  discardUndo(): void {
    this.#undo.clear();
  }

  /**
   * Undoes this memtable's writes from a log batch that was rejected. Returns the addresses of overwritten entries
   * whose old records were not saved in memory. The caller must restore those from the commit log.
   */
  undoBatch(batch: number): readonly number[] {
    return this.#undoBatch === batch >>> 0 ? this.#undo.undo(this) : [];
  }

  unlink(ref: number): void {
    const key = this.keyOf(ref, this.#scratch);
    const table = this.#tableOf(key.position);
    const at = this.#slotOf(table, key, this.hashOf(key));
    assert(at >= 0 && table.refAt(at) === ref, 'only the newest entry of a key can be undone');
    const old = this.previousOf(ref);
    this.#markDead(ref, true);
    if (old === 0) {
      table.remove(at);
      this.#count -= 1;
      this.orderedKeys.removeLast(key.bucket, key.position);
    } else {
      table.replace(at, old);
      this.#markDead(old, false);
    }
  }

  resize(ref: number, batch: number, recordBytes: number): void {
    const words = this.arena.wordsOf(ref);
    const offset = offsetOfArenaRef(ref);
    words.setUint32(offset + 4, batch, true);
    words.setUint32(offset + 12, recordBytes, true);
  }

  restore(ref: number, batch: number, saved: Uint8Array, start: number, end: number): void {
    this.resize(ref, batch, end - start);
    copyBytes(saved, start, end, this.bytesOf(ref), this.recordAt(ref));
  }

  bytesOf(ref: number): Uint8Array {
    return this.arena.bytesOf(ref);
  }

  wordsOf(ref: number): DataView {
    return this.arena.wordsOf(ref);
  }

  /** Returns the offset of the entry's engine key. */
  keyAt(ref: number): number {
    return offsetOfArenaRef(ref) + ENTRY_HEADER_BYTES;
  }

  recordAt(ref: number): number {
    const at = offsetOfArenaRef(ref);
    return at + ENTRY_HEADER_BYTES + (this.arena.wordsOf(ref).getUint32(at + 8, true) & KEY_LENGTH_MASK);
  }

  recordBytes(ref: number): number {
    return this.arena.wordsOf(ref).getUint32(offsetOfArenaRef(ref) + 12, true);
  }

  /** The low 32 bits of the batch that wrote the entry last. */
  batchOf(ref: number): number {
    return this.arena.wordsOf(ref).getUint32(offsetOfArenaRef(ref) + 4, true);
  }

  /** Returns the address of the older entry that the entry at `ref` replaced, or 0 if there is none. */
  previousOf(ref: number): number {
    return this.arena.wordsOf(ref).getUint32(offsetOfArenaRef(ref), true);
  }

  keyOf(ref: number, into: EngineKey): EngineKey {
    return into.pointAtEncoded(this.bytesOf(ref), this.keyAt(ref), this.recordAt(ref));
  }

  /** Returns the memory to the pool. All refs become invalid. */
  release(): void {
    this.arena.release();
    for (const table of this.#tables.splice(0)) table.release();
  }

  /**
   * Prepares an entry to be overwritten in place by log batch `batch`. Returns false if the new record has a different
   * padded size, or if a snapshot can see the entry (invariant 1).
   */
  #claim(ref: number, words: DataView, at: number, recordBytes: number, batch: number): boolean {
    const oldBytes = words.getInt32(at + 12, true);
    const fixed = ENTRY_HEADER_BYTES + (words.getInt32(at + 8, true) & KEY_LENGTH_MASK);
    if (
      recordBytes !== oldBytes &&
      roundUpToEntryAlignment(fixed + recordBytes) !== roundUpToEntryAlignment(fixed + oldBytes)
    )
      return false;
    return this.#beginRewrite(ref, words, at, recordBytes, batch);
  }

  /** Like `#claim`, for a record that is known to fit. */
  #beginRewrite(ref: number, words: DataView, at: number, recordBytes: number, batch: number): boolean {
    const before = words.getUint32(at + 4, true);
    if (this.#protectedBatch >= 0 && !isNewerBatch(before, this.#protectedBatch)) return false;
    // Record the entry's old state in the undo log, so that this overwrite can be rolled back. This is needed only for
    // the first write to the entry in each log batch, because a rollback undoes the whole batch.
    if (before !== batch || this.#undoBatch !== batch) {
      this.#beginUndo(batch);
      const oldBytes = words.getInt32(at + 12, true);
      const recordAt = at + ENTRY_HEADER_BYTES + (words.getInt32(at + 8, true) & KEY_LENGTH_MASK);
      const isCopy = this.copies.size > 0 && this.copies.has(ref);
      if (!this.savesReplaced && !isCopy) this.#undo.recordLoggedOverwrite(ref, before, oldBytes);
      else this.#undo.recordOverwrite(ref, before, this.bytesOf(ref).subarray(recordAt, recordAt + oldBytes));
    }
    words.setUint32(at + 4, batch, true);
    words.setInt32(at + 12, recordBytes, true);
    return true;
  }

  #beginUndo(batch: number): void {
    if (this.#undoBatch === batch) return;
    this.#undo.clear();
    this.#undoBatch = batch;
  }

  #markDead(ref: number, dead: boolean): void {
    const bytes = this.arena.bytesOf(ref);
    const at = offsetOfArenaRef(ref) + 11;
    bytes[at] = dead
      ? (bytes[at] as number) | REPLACED_OR_ROLLED_BACK_FLAG
      : (bytes[at] as number) & ~REPLACED_OR_ROLLED_BACK_FLAG;
    const sizeBytes = entryBytes(bytes, offsetOfArenaRef(ref));
    this.#deadBytes += dead ? sizeBytes : -sizeBytes;
  }

  #tableOf(position: number): MemtableHashTable {
    return this.#tables[position >>> (32 - TABLE_BITS)] as MemtableHashTable;
  }

  /**
   * Returns the key's hash, and caches it in `key.hash`. The result is a signed 32-bit integer, because V8 would
   * allocate a heap number to return a value of 2^31 or more.
   */
  hashOf(key: EngineKey): number {
    if (key.hash < 0) key.hash = keyHash(key.bucket, key.bytes, key.start, key.end, this.#key0, this.#key1);
    return key.hash | 0;
  }

  /** Returns the key's slot in the hash table, or -1 if the key is absent. */
  #slotOf(table: MemtableHashTable, key: EngineKey, hash: number): number {
    for (let at = table.first(hash); ; at = table.next(at)) {
      const ref = table.refAt(at);
      if (ref === 0) return -1;
      if ((table.hashAt(at) | 0) === hash && this.#holds(ref, key)) return at;
    }
  }

  #holds(ref: number, key: EngineKey): boolean {
    const offset = offsetOfArenaRef(ref);
    const words = this.arena.wordsOf(ref);
    const keyStart = offset + ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES;
    const keyBytes = (words.getUint32(offset + 8, true) & KEY_LENGTH_MASK) - KEY_PREFIX_BYTES;
    if (keyBytes !== key.end - key.start) return false;
    // A stored key starts with its database number (bucket), as a big-endian u16.
    if (words.getUint16(offset + ENTRY_HEADER_BYTES) !== key.bucket) return false;
    return matchesBytes(words, keyStart, key.bytes, key.start, key.end);
  }
}

/**
 * Returns the capacity for a record that a patch has outgrown. A page tends to grow until it is split, so it gets that
 * much at once. Many collections stay small, so a head's capacity only doubles.
 */
function capacityFor(peakBytes: number, isPage: boolean): number {
  const wantedBytes = isPage ? peakBytes : peakBytes + Math.min(peakBytes, HEAD_SPARE_BYTES);
  const stepBytes = isPage ? PAGE_CAPACITY_BYTES : RECORD_CAPACITY_UNIT_BYTES;
  return Math.min(Math.ceil(wantedBytes / stepBytes) * stepBytes, MAX_PATCHED_RECORD_BYTES);
}

/**
 * Whether log batch `batch` is newer than `other`, given only the low 32 bits of their numbers. Wraparound is handled
 * correctly, because the batches in one memtable are always less than 2^31 apart.
 */
function isNewerBatch(batch: number, other: number): boolean {
  return ((batch - other) | 0) > 0;
}

/**
 * Tracks a lower bound on the expiry times in each chunk of the memtable's memory, so that a search for expired values
 * can skip chunks that have none.
 */
class ChunkExpiries {
  /**
   * A lower bound on the expiry times in each memory chunk, in ms since 1970, indexed by chunk number. The array
   * extends only to the last chunk that has ever held a value with an expiry time.
   */
  readonly earliestMs: number[] = [];

  /**
   * Updates the earliest expiry time of the memory chunk that holds the entry at `ref`, if the entry's record expires
   * sooner. Called for every record written to the memtable.
   */
  note(ref: number, words: DataView, recordAt: number): void {
    // A record with several concurrent versions would have to be decoded to find its expiry time. To avoid that, treat
    // it as already expired (time 1), so that the next search for expired values examines its memory chunk.
    const expiryMs = readSiblingCount(words, recordAt) > 1 ? 1 : readWinningSiblingExpiresAtMs(words, recordAt);
    if (expiryMs !== 0) this.#lower(chunkOfArenaRef(ref), expiryMs);
  }

  /**
   * Makes the next search for expired values read all memory chunks again, by setting each chunk's earliest expiry time
   * to a time in the past. Chunks after the last one that has ever held an expiring value are still skipped.
   */
  rewind(): void {
    this.earliestMs.fill(1);
  }

  #lower(chunk: number, expiryMs: number): void {
    const { earliestMs } = this;
    while (earliestMs.length <= chunk) earliestMs.push(Number.POSITIVE_INFINITY);
    if (expiryMs < (earliestMs[chunk] as number)) earliestMs[chunk] = expiryMs;
  }
}
