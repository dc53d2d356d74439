/**
 * Reads the live keys of a share from a snapshot, as batches of entries.
 *
 * 1. Tombstones and expired values are omitted, and so are pages that no live head names.
 * 2. A head and its pages come from the same snapshot, so they form a valid collection.
 * 3. A batch is limited in bytes and in records visited, so it may be empty without being the last.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { hash32 } from '@torc/base/hash';
import { liveSiblings } from '@torc/base/record/fate';
import {
  siblingCount,
  winnerExpiresAtMs,
  winnerIsLive,
  winnerType,
  winnerValueAt,
  winnerValueBytes,
} from '@torc/base/record/single';
import { PAGE, STRING } from '@torc/base/record/value-type';
import { idIn } from '@torc/collections/pages/head';
import { type CollectionId, OWNER_PAGE } from '@torc/collections/pages/page-store';
import type { TorcNode } from '@torc/node/node';
import { encodedPageKey, keyAfterPages, numberOfPage, PageKey } from '@torc/node/store/collections/page-key';
import { positionRange } from '@torc/node/store/ranges';
import { RecordWalk } from '@torc/node/store/record-walk';
import type { KeyRange } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { contentHash, type Digest, keyHash, POSITIONS } from './digest-list.ts';
import { endsKey, type Entry, NO_BYTES, OWNER, SIBLINGS, siblingsValue, writeEntry } from './entry.ts';
import type { Share } from './share.ts';

const BATCH_BYTES: number = 1024 * 1024;
/** Each record that is visited counts as this many bytes besides its entry. */
const RECORD_COST_BYTES = 64;
/** The reader yields to the event loop after this much work. */
const SLICE_BYTES: number = 128 * 1024;

export interface Batch {
  readonly entries: Uint8Array;
  /** The offset at which each entry ends. */
  readonly ends: readonly number[];
  readonly digests: readonly Digest[];
  readonly isLast: boolean;
}

type Batches = AsyncGenerator<Batch, void, void>;

/** The key to which an entry belongs. */
interface Owner {
  readonly place: number;
  readonly hash: number;
}

export class BatchReader {
  readonly #node: TorcNode;
  readonly #snapshot: Snapshot;
  readonly #wallMs: number;
  #entries = new ByteWriter();
  #ends: number[] = [];
  #digests: Digest[] = [];
  #workBytes = 0;
  #pauseAtBytes = SLICE_BYTES;

  /** Values count as expired by the time of this call. */
  constructor(node: TorcNode, snapshot: Snapshot) {
    this.#node = node;
    this.#snapshot = snapshot;
    this.#wallMs = node.wallMs();
  }

  /** Throws a `DamageError` or a `DiskError` if the records cannot be read. */
  async *batches({ databases, first, last }: Share): Batches {
    for (const db of databases) {
      const keepsSiblings = this.#node.buckets.some((one) => one.db === db && one.conflict === 'siblings');
      const walk = this.#walk(positionRange(db, first, last));
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        const { recordBytes, recordStart } = walk;
        if (keepsSiblings && siblingCount(recordBytes, recordStart) > 1) this.#addSiblings(walk);
        else if (winnerIsLive(recordBytes, recordStart, this.#wallMs)) {
          const entry = winnerAt(walk);
          const id = entry.kind === STRING ? undefined : idIn(entry.value, 0);
          if (id === undefined) this.#add(entry, ownerAt(walk), versionAt(walk));
          else yield* this.#addPaged(entry, id, ownerAt(walk), versionAt(walk));
        }
        if (this.#countRecord()) yield* this.#pause();
      }
    }
    yield this.#take(true);
  }

  #addSiblings(walk: RecordWalk): void {
    const versions = liveSiblings(walk.record(), 'siblings', this.#wallMs).toReversed();
    if (versions.length === 0) return;
    const { recordBytes, recordStart, recordEnd } = walk.cursor;
    const entry = { ...winnerAt(walk), kind: SIBLINGS, number: 0, value: siblingsValue(versions) };
    this.#add(entry, ownerAt(walk), hash32(recordBytes, recordStart, recordEnd, 0));
  }

  async *#addPaged(found: Entry, id: CollectionId, owner: Owner, version: number): Batches {
    // The bytes of a cursor are not valid after a pause.
    const head = { ...found, key: Uint8Array.from(found.key), value: Uint8Array.from(found.value) };
    const { db } = head;
    this.#add({ kind: OWNER, db, number: 0, key: head.key, value: NO_BYTES }, owner, 0);
    const firstPage = new PageKey().aim(db, id, OWNER_PAGE + 1);
    const walk = this.#walk({ from: encodedPageKey(firstPage), to: keyAfterPages(firstPage) });
    for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
      if (winnerType(walk.recordBytes, walk.recordStart) === PAGE) {
        const page = { kind: PAGE, db, number: numberOfPage(walk.key), key: NO_BYTES, value: valueAt(walk) };
        this.#add(page, owner, versionAt(walk));
      }
      if (this.#countRecord()) yield* this.#pause();
    }
    this.#add(head, owner, version);
  }

  /** Reads past the block cache, so that a backup does not evict the blocks that clients use. */
  #walk(range: KeyRange): RecordWalk {
    const { engine } = this.#node;
    return new RecordWalk(engine, this.#snapshot, range, engine.parts.blocks.passing);
  }

  #add(entry: Entry, { place, hash }: Owner, version: number): void {
    const entries = this.#entries;
    const start = entries.end;
    writeEntry(entries, entry);
    this.#ends.push(entries.end);
    const content = contentHash(entries.bytes, start, entries.end, hash);
    this.#digests.push({ place, endsKey: endsKey(entry.kind), content, version: version ^ hash });
    this.#workBytes += entries.end - start;
  }

  /** Returns whether a pause is due. */
  #countRecord(): boolean {
    this.#workBytes += RECORD_COST_BYTES;
    return this.#workBytes >= this.#pauseAtBytes;
  }

  async *#pause(): Batches {
    if (this.#workBytes >= BATCH_BYTES) yield this.#take(false);
    await this.#node.engine.pause();
    this.#pauseAtBytes = this.#workBytes + SLICE_BYTES;
  }

  #take(isLast: boolean): Batch {
    const batch = { entries: this.#entries.written, ends: this.#ends, digests: this.#digests, isLast };
    this.#entries = new ByteWriter(isLast ? undefined : BATCH_BYTES + SLICE_BYTES);
    this.#ends = [];
    this.#digests = [];
    this.#workBytes = 0;
    return batch;
  }
}

/** Returns the entries whose bits are set in `mask`. Entry 0 has the lowest bit of the first byte. */
export function selectedEntries({ entries, ends }: Batch, mask: Uint8Array): Uint8Array {
  const selected = new ByteWriter();
  for (const [index, end] of ends.entries()) {
    if (((mask[index >> 3] ?? 0) & (1 << (index & 7))) !== 0) selected.raw(entries.subarray(ends[index - 1] ?? 0, end));
  }
  return selected.written;
}

function winnerAt(walk: RecordWalk): Entry {
  const { key, recordBytes, recordStart } = walk;
  return {
    kind: winnerType(recordBytes, recordStart),
    db: key.bucket,
    number: winnerExpiresAtMs(recordBytes, recordStart),
    key: key.bytes.subarray(key.start, key.end),
    value: valueAt(walk),
  };
}

function valueAt({ recordBytes, recordStart }: RecordWalk): Uint8Array {
  const start = winnerValueAt(recordBytes, recordStart);
  return recordBytes.subarray(start, start + winnerValueBytes(recordBytes, recordStart));
}

function ownerAt({ key }: RecordWalk): Owner {
  return { place: key.bucket * POSITIONS + key.position, hash: keyHash(key.bytes, key.start, key.end) };
}

/** Hashes the record up to its value. These bytes include the dot, which changes with every write. */
function versionAt({ recordBytes, recordStart }: RecordWalk): number {
  return hash32(recordBytes, recordStart, winnerValueAt(recordBytes, recordStart), 0);
}
