/**
 * A set of engine keys, stored in packed lists (`change-list.ts`) and indexed by an open-addressing hash table. It
 * allocates no object per key, because it may hold hundreds of thousands of keys for as long as a node is down.
 */
import { copyBytes, equalBytes, readU32 } from '@torc/base/bytes';
import type { EncodedKeys, KeySet } from '@torc/cluster/replication/changes';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_TYPE_FULL_RECORD,
  KEY_COUNT_UNCHANGED,
  writeEntryHeader,
} from '@torc/storage/commit-log/entry';
import { type KeyHashSeed, engineKeyHash } from '@torc/storage/key-hash';
import { ChangeListReader } from './change-list.ts';

const OFFSET_BITS = 13;
/** Size of each packed list. A key that is longer than this gets its own list. */
const LIST_BYTES = 1 << OFFSET_BITS;
const FIRST_SLOTS = 64;

interface List {
  readonly bytes: Uint8Array;
  end: number;
}

export class EngineKeySet implements KeySet {
  readonly #secret: KeyHashSeed;
  readonly #lists: List[] = [];
  #listBytes = 0;
  /**
   * The hash table, with two 32-bit words per slot. The first is the key's hash. The second is 1 plus the key's
   * location in `#lists`, or 0 if the slot is free.
   */
  #slots = new Int32Array(0);
  #count = 0;

  constructor(secret: KeyHashSeed) {
    this.#secret = secret;
  }

  get sizeBytes(): number {
    return this.#listBytes + this.#slots.byteLength;
  }

  add(keys: EncodedKeys): void {
    for (const reader = new ChangeListReader(keys); reader.next();) {
      if (!reader.isRange) this.#add(keys, reader.keyStart, reader.keyEnd);
    }
  }

  lists(): EncodedKeys[] {
    return this.#lists.map(({ bytes, end }) => bytes.subarray(0, end));
  }

  #add(bytes: Uint8Array, start: number, end: number): void {
    // At most three quarters of the slots are used.
    if (8 * this.#count >= 3 * this.#slots.length) this.#grow();
    const slots = this.#slots;
    const hash = engineKeyHash(bytes, start, end, this.#secret) | 0;
    let at = firstSlot(slots, hash);
    for (; slots[at + 1] !== 0; at = nextSlot(slots, at)) {
      if (slots[at] === hash && this.#isAt((slots[at + 1] as number) - 1, bytes, start, end)) return;
    }
    slots[at] = hash;
    slots[at + 1] = this.#store(bytes, start, end) + 1;
    this.#count += 1;
  }

  #isAt(address: number, key: Uint8Array, start: number, end: number): boolean {
    const { bytes } = this.#lists[address >>> OFFSET_BITS] as List;
    const at = address % LIST_BYTES;
    const keyStart = at + ENTRY_HEADER_BYTES;
    return equalBytes(bytes, keyStart, keyStart + (readU32(bytes, at) & 0xffffff), key, start, end);
  }

  /** Appends the key to the last packed list, and returns its address (list index and offset). */
  #store(key: Uint8Array, start: number, end: number): number {
    const entryBytes = ENTRY_HEADER_BYTES + end - start;
    let list = this.#lists.at(-1);
    if (list === undefined || list.end + entryBytes > LIST_BYTES) {
      list = { bytes: new Uint8Array(Math.max(entryBytes, LIST_BYTES)), end: 0 };
      this.#lists.push(list);
      this.#listBytes += list.bytes.length;
    }
    const at = list.end;
    writeEntryHeader(list.bytes, at, ENTRY_TYPE_FULL_RECORD, KEY_COUNT_UNCHANGED, end - start, 0);
    copyBytes(key, start, end, list.bytes, at + ENTRY_HEADER_BYTES);
    list.end += entryBytes;
    return (this.#lists.length - 1) * LIST_BYTES + at;
  }

  #grow(): void {
    const old = this.#slots;
    const slots = new Int32Array(Math.max(2 * old.length, 2 * FIRST_SLOTS));
    for (let from = 0; from < old.length; from += 2) {
      if (old[from + 1] === 0) continue;
      let at = firstSlot(slots, old[from] as number);
      while (slots[at + 1] !== 0) at = nextSlot(slots, at);
      slots[at] = old[from] as number;
      slots[at + 1] = old[from + 1] as number;
    }
    this.#slots = slots;
  }
}

function firstSlot(slots: Int32Array, hash: number): number {
  return (hash << 1) & (slots.length - 1);
}

function nextSlot(slots: Int32Array, at: number): number {
  return (at + 2) & (slots.length - 1);
}
