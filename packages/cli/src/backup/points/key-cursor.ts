/** Steps through a sorted stream of entries key by key. The stream may be that of a backup, or have marks. */
import { compareBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { HASH_RING_POSITION_COUNT } from '@torc/server/backup/digest-list';
import { isLastBackupEntryOfKey, isMark, REPLACED_MARK_KIND } from '@torc/server/backup/entry';
import { DamagedBackup } from '../backup-error.ts';
import type { EncodedBackupEntry } from '../layer.ts';
import type { KeyName } from '../live-keys.ts';
import type { EntryReader } from '../stored-state.ts';

export interface PlacedKey extends KeyName {
  /** Database × 2^32 + ring position. */
  readonly place: number;
}

export interface MarkedKey extends PlacedKey {
  /** The kind of its mark. A key of a backup counts as replaced. */
  readonly kind: number;
  /** The stamp of its last write, or 0 if that is unknown. */
  readonly stamp: number;
  readonly mark: EncodedBackupEntry | undefined;
}

export class KeyCursor {
  /** Undefined before the first call of `next`, and at the end. */
  current: MarkedKey | undefined;
  readonly #reader: EntryReader;
  #entries: EncodedBackupEntry[] = [];
  #at = 0;
  #isInKey = false;

  constructor(reader: EntryReader) {
    this.#reader = reader;
  }

  static async open(reader: EntryReader): Promise<KeyCursor> {
    const cursor = new KeyCursor(reader);
    await cursor.next();
    return cursor;
  }

  /** Skips the rest of the current key. */
  async next(): Promise<MarkedKey | undefined> {
    while (this.#isInKey) await this.entry();
    const first = this.#entries[this.#at] ?? (await this.#refill());
    if (first === undefined) return (this.current = undefined);
    const { db, key } = first;
    const mark = isMark(first.kind) ? first : undefined;
    if (mark !== undefined) this.#at += 1;
    this.#isInKey = mark === undefined || !isLastBackupEntryOfKey(mark.kind);
    const [kind, stamp] = [mark?.kind ?? REPLACED_MARK_KIND, mark?.number ?? 0];
    return (this.current = { db, key, place: placeOfKey(first), kind, stamp, mark });
  }

  /** Moves forward to the key, and returns it if the stream has it. */
  async find(wanted: PlacedKey): Promise<MarkedKey | undefined> {
    while (this.current !== undefined && compareKeys(this.current, wanted) < 0) await this.next();
    return this.current !== undefined && compareKeys(this.current, wanted) === 0 ? this.current : undefined;
  }

  /** Returns the next entry of the current key after its mark, if there is one. */
  async entry(): Promise<EncodedBackupEntry | undefined> {
    if (!this.#isInKey) return undefined;
    const entry = this.#entries[this.#at] ?? (await this.#refill());
    if (entry === undefined || isMark(entry.kind)) throw new DamagedBackup('the entries of a key are incomplete');
    this.#at += 1;
    this.#isInKey = !isLastBackupEntryOfKey(entry.kind);
    return entry;
  }

  async #refill(): Promise<EncodedBackupEntry | undefined> {
    [this.#entries, this.#at] = [await this.#reader.take(), 0];
    return this.#entries[0];
  }
}

export function placeOfKey({ db, key }: KeyName): number {
  return db * HASH_RING_POSITION_COUNT + ringPositionOf(key, 0, key.length);
}

/** The order of keys in backups and recovery points. */
export function compareKeys(a: PlacedKey, b: PlacedKey): number {
  return a.place - b.place || compareBytes(a.key, 0, a.key.length, b.key, 0, b.key.length);
}
