/** An asynchronous iterator over the records of a snapshot, used by scans, transfers and checks. */
import { writeU32BigEndian } from '@torc/base/bytes';
import type { MaybePromise } from '@torc/base/eager';
import { CodecError, DamageError } from '@torc/base/errors';
import { decodeRecord } from '@torc/base/record/codec';
import { isSoleTombstone } from '@torc/base/record/encoded-record';
import type { TorcRecord } from '@torc/base/record/record';
import type { Engine } from '@torc/storage/engine';
import type { NameFilter } from '@torc/storage/memtable/memtable-cursor';
import type { DeletedRangeReader } from '@torc/storage/read/deleted-ranges';
import { ScanBlockSource } from '@torc/storage/read/scan-block-source';
import type { Snapshot } from '@torc/storage/read/snapshot';
import type { BlockSource } from '@torc/storage/sstable/block-source';
import { successorKey } from '@torc/storage/sstable/separators';
import { EngineKey, KEY_PREFIX_BYTES, type KeyRange, writeKeyPrefix } from '@torc/storage/key';
import { CURSOR_AT_ENTRY, CURSOR_NEEDS_DISK_READ, type Cursor, type CursorResultCode } from '@torc/storage/cursor';

const MAX_FILTERED_DELETED_RUN = 16;

/** The point at which a scan resumes: after this key at this position. */
export interface ScanResumePoint {
  readonly position: number;
  readonly key: Uint8Array;
}

export class RecordWalk {
  /** The current key. */
  readonly key: EngineKey = new EngineKey();
  /** Points at the current record. */
  readonly cursor: Cursor;
  readonly #engine: Engine;
  readonly #range: KeyRange;
  readonly #scanBlocks: ScanBlockSource | undefined;
  #deletedKeys: DeletedRangeReader | undefined;
  /** The key at which the next step continues, after deleted keys. */
  #skipTo: Uint8Array | undefined;
  #prefix: Uint8Array | undefined;
  /** It is dropped at a long run of deleted keys, which only a walk that sees all keys may remember and skip. */
  #filter: NameFilter | undefined;
  #filteredDeletedRun = 0;

  constructor(
    engine: Engine,
    snapshot: Pick<Snapshot, 'cursor'>,
    range: KeyRange,
    blocks?: BlockSource,
    filter?: NameFilter,
  ) {
    this.#engine = engine;
    this.#range = range;
    this.#scanBlocks = blocks instanceof ScanBlockSource ? blocks : undefined;
    this.#filter = filter;
    this.cursor = snapshot.cursor(range, blocks, filter);
  }

  /**
   * Returns a walk that may skip deleted keys (`SnapshotRegistry.takeForListing`). By default it reads no large values.
   * The caller must ignore the keys that do not begin with `namePrefix`, because they may be outdated.
   */
  static overKeys(
    engine: Engine,
    snapshot: Snapshot,
    range: KeyRange,
    blocks: BlockSource = engine.parts.blocks.keysOnly,
    namePrefix?: Uint8Array,
  ): RecordWalk {
    const filter = namePrefix === undefined || namePrefix.length === 0 ? undefined : { prefix: namePrefix };
    const walk = new RecordWalk(engine, snapshot, range, blocks, filter);
    walk.#deletedKeys = snapshot.deletedKeys;
    return walk;
  }

  /** Moves to the first record, or the first one after `after`. Returns whether there is one. */
  begin(after?: ScanResumePoint): MaybePromise<boolean> {
    const { from } = this.#range;
    if (after === undefined) return this.seek(from);
    // A key followed by a zero byte is the lowest one above it.
    const successor = new Uint8Array(KEY_PREFIX_BYTES + after.key.length + 1);
    writeKeyPrefix(successor, 0, ((from[0] ?? 0) << 8) | (from[1] ?? 0), after.position);
    successor.set(after.key, KEY_PREFIX_BYTES);
    return this.seek(successor);
  }

  /** Moves to the first record at or after a position in the bucket of the range. */
  beginAt(position: number): MaybePromise<boolean> {
    const prefix = (this.#prefix ??= this.#range.from.slice(0, KEY_PREFIX_BYTES));
    writeU32BigEndian(prefix, 2, position);
    return this.seek(prefix);
  }

  /** Moves to the first record at or after an engine key. */
  seek(key: Uint8Array): MaybePromise<boolean> {
    this.#deletedKeys?.endRun();
    const seek = (): CursorResultCode => this.cursor.seek(key, 0, key.length);
    const code = seek();
    return code === CURSOR_NEEDS_DISK_READ ? this.#settle(seek, code) : this.#arrive(code);
  }

  next(): Promise<boolean> {
    return this.#settle(() => this.#step());
  }

  /** Like `next`, but synchronous. Returns `undefined` if a disk read is needed: call `next` in that case. */
  nextNow(): boolean | undefined {
    const code = this.#step();
    return code === CURSOR_NEEDS_DISK_READ ? undefined : this.#arrive(code);
  }

  get recordBytes(): Uint8Array {
    return this.cursor.recordBytes;
  }

  get recordStart(): number {
    return this.cursor.recordStart;
  }

  /** The iterator's current key and position, from which another iterator can resume. */
  place(): ScanResumePoint {
    const { position, bytes, start, end } = this.key;
    return { position, key: bytes.slice(start, end) };
  }

  record(): TorcRecord {
    const { recordBytes, recordStart, recordEnd } = this.cursor;
    try {
      return decodeRecord(recordBytes, recordStart, recordEnd);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new DamageError('a stored record', recordStart, error.message);
    }
  }

  #step(): CursorResultCode {
    const to = this.#skipTo;
    return to === undefined ? this.cursor.next() : this.cursor.seek(to, 0, to.length);
  }

  /** `first` is the result of a call that has already been made. */
  async #settle(call: () => CursorResultCode, first?: CursorResultCode): Promise<boolean> {
    for (let code = first ?? call(); ; code = call()) {
      if (code !== CURSOR_NEEDS_DISK_READ) return this.#arrive(code);
      const { wants } = this.cursor;
      if (wants !== undefined && this.#scanBlocks !== undefined && (await this.#scanBlocks.load(wants))) continue;
      await this.#engine.provide(this.cursor);
    }
  }

  #arrive(code: CursorResultCode): boolean {
    if (code !== CURSOR_AT_ENTRY) return false;
    const { keyBytes, keyStart, keyEnd } = this.cursor;
    this.key.pointAtEncoded(keyBytes, keyStart, keyEnd);
    if (this.#deletedKeys === undefined) return true;
    if (this.#filter === undefined) this.#skipTo = keyAfterDeleted(this.#deletedKeys, this.cursor);
    else this.#reviewFilter(this.#filter);
    return true;
  }

  #reviewFilter(filter: NameFilter): void {
    const { keyBytes, keyStart, keyEnd, recordBytes, recordStart } = this.cursor;
    this.#filteredDeletedRun = isSoleTombstone(recordBytes, recordStart) ? this.#filteredDeletedRun + 1 : 0;
    if (this.#filteredDeletedRun < MAX_FILTERED_DELETED_RUN) return;
    filter.prefix = new Uint8Array(0);
    this.#filter = undefined;
    // The memtables' cursors are ahead, beyond keys that they have omitted.
    this.#skipTo = successorKey(keyBytes.subarray(keyStart, keyEnd));
  }
}

/** Tells the reader of the cursor's entry. Returns the key to seek to, if deleted keys follow. */
export function keyAfterDeleted(reader: DeletedRangeReader, cursor: Cursor): Uint8Array | undefined {
  if (!isSoleTombstone(cursor.recordBytes, cursor.recordStart)) {
    reader.endRun();
    return undefined;
  }
  const last = reader.onDeleted(cursor.keyBytes, cursor.keyStart, cursor.keyEnd);
  return last && successorKey(last);
}
