/**
 * The entries in which a backup holds keys (`docs/internals/formats/backup.md`). They have no timestamps, dots or node
 * ids, so they can be written into any node or ring as new writes.
 *
 *     u8 kind | u8 database | varint number | varint key length | varint value length | key | value
 *
 * A key is one entry, except for a collection with pages: that is an `PAGED_COLLECTION_ENTRY_KIND`, its
 * `COLLECTION_PAGE_VALUE_TYPE`s, and then its head.
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import {
  COLLECTION_PAGE_VALUE_TYPE,
  type CollectionType,
  JSON_DOCUMENT,
  type ValueType,
} from '@torc/base/record/value-type';

/** Begins a collection with pages. The kinds below it are the value types, including `COLLECTION_PAGE_VALUE_TYPE`. */
export const PAGED_COLLECTION_ENTRY_KIND = 7;
/** A string with several concurrent versions. */
export const SIBLINGS_ENTRY_KIND = 8;
/** The head of a JSON document, whose value type has the number of an older kind. */
const JSON_ENTRY_KIND = 9;

/**
 * In a recovery point, each key begins with a *mark*, whose number is the stamp of its last write. A deleted key has
 * only that. A replaced one continues with its entries, and a patched one with its changed pages and its head.
 */
export const DELETED_MARK_KIND = 10;
export const REPLACED_MARK_KIND = 11;
export const PATCHED_MARK_KIND = 12;

/**
 * A node restores a batch in one turn. These limits, which `docs/reference/limits.md` publishes, are well above the
 * batches of `torc backup restore`. The last entry of a batch does not count towards its bytes.
 */
const MAX_BATCH_ENTRIES = 2048;
const MAX_BATCH_BYTES = 1024 * 1024;
export const MAX_ENTRY_SIBLINGS = 1024;

export interface BackupEntry {
  readonly kind: number;
  readonly db: number;
  /** The number of a page, or the expiry of a value in ms since 1970, or 0. */
  readonly number: number;
  /** Empty for a page. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface SiblingValue {
  readonly expiresAtMs?: number;
  readonly value: Uint8Array;
}

export const NO_BYTES: Uint8Array = new Uint8Array(0);

export function entryKindOf(type: ValueType): number {
  return type === JSON_DOCUMENT ? JSON_ENTRY_KIND : type;
}

/** The entry must be the head of a collection. */
export function collectionTypeOf({ kind }: BackupEntry): CollectionType {
  return kind === JSON_ENTRY_KIND ? JSON_DOCUMENT : (kind as CollectionType);
}

/** Whether an entry of this kind is the last one of its key. */
export function isLastBackupEntryOfKey(kind: number): boolean {
  return kind !== PAGED_COLLECTION_ENTRY_KIND && kind !== COLLECTION_PAGE_VALUE_TYPE && kind <= DELETED_MARK_KIND;
}

export function isMark(kind: number): boolean {
  return kind >= DELETED_MARK_KIND;
}

export function writeEntry(into: ByteWriter, { kind, db, number, key, value }: BackupEntry): void {
  writeEntryHeader(into, kind, db, number, key.length, value.length);
  into.raw(key);
  into.raw(value);
}

/** Writes an entry up to its key. */
export function writeEntryHeader(
  into: ByteWriter,
  kind: number,
  db: number,
  number: number,
  keyBytes: number,
  valueBytes: number,
): void {
  into.u8(kind);
  into.u8(db);
  into.varint(number);
  into.varint(keyBytes);
  into.varint(valueBytes);
}

/** The result refers to the reader's bytes. Throws a `CodecError`. */
export function readEntry(reader: ByteReader): BackupEntry {
  const kind = reader.u8();
  reader.require(kind <= PATCHED_MARK_KIND, 'unknown kind of entry');
  const db = reader.u8();
  const number = reader.varint();
  const keyBytes = reader.varint();
  const valueBytes = reader.varint();
  return { kind, db, number, key: reader.raw(keyBytes), value: reader.raw(valueBytes) };
}

/** Reads the batch of a restore command. Throws a `CodecError`. */
export function readEntries(bytes: Uint8Array): BackupEntry[] {
  const reader: ByteReader = new ByteReader('backup entries', bytes);
  const entries: BackupEntry[] = [];
  while (!reader.isDone) {
    reader.require(entries.length < MAX_BATCH_ENTRIES && reader.at < MAX_BATCH_BYTES, 'the batch is too large');
    entries.push(readEntry(reader));
  }
  return entries;
}

/** Encodes the value of a `SIBLINGS_ENTRY_KIND` entry. The versions must be ordered oldest first. */
export function encodeSiblings(versions: readonly SiblingValue[]): Uint8Array {
  const writer = new ByteWriter();
  for (const { expiresAtMs = 0, value } of versions) {
    writer.varint(expiresAtMs);
    writer.varint(value.length);
    writer.raw(value);
  }
  return writer.written;
}

export function readSiblings(value: Uint8Array, maxCount: number = MAX_ENTRY_SIBLINGS): SiblingValue[] {
  const reader: ByteReader = new ByteReader('the siblings of a backup entry', value);
  const versions: SiblingValue[] = [];
  while (!reader.isDone) {
    reader.require(versions.length < maxCount, 'too many siblings');
    versions.push({ expiresAtMs: reader.varint(), value: reader.raw(reader.varint()) });
  }
  return versions;
}
