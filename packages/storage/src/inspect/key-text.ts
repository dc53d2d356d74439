/**
 * Formats a stored key for display, as its database (bucket) and user key. The hash ring position in the key's prefix
 * is omitted.
 */
import { printableText, readU32BigEndian } from '@torc/base/bytes';
import { ringPositionOf, SLOT_COUNT, SLOT_GROUP_COUNT, slotOf } from '@torc/base/position';
import {
  databaseOfBucket,
  isCollectionPageBucket,
  isFeedBucket,
  isFlushMarkBucket,
  isRowBucket,
  isTransactionBucket,
  KEY_PREFIX_BYTES,
  type KeyRange,
} from '../key.ts';
import { ROW_NAME_AT } from '../term-index/row-key.ts';

const SHOWN_BYTES = 40;
/** A page's key is a u32 actor, a u64 stamp and a u48 page number (`docs/internals/formats/collection.md`). */
const PAGE_KEY_BYTES = 18;
/** The key of an intent or commit record is a u32 slot and a u32 number (`docs/internals/formats/transaction.md`). */
const TRANSACTION_KEY_BYTES = 8;
/** The key of a flush mark is a u16 slot group (`docs/internals/formats/flush-mark.md`). */
const FLUSH_MARK_KEY_BYTES = 2;

export function rangeText({ from, to }: KeyRange): string {
  return `from ${keyText(from)} up to ${to === undefined ? 'the end' : keyText(to)}`;
}

export function keyText(key: Uint8Array): string {
  if (key.length === 0) return 'the start';
  const bucket = ((key[0] as number) << 8) | (key[1] ?? 0);
  if (isCollectionPageBucket(bucket)) return `${databaseOfBucket(bucket)}:${pageText(key)}`;
  if (isRowBucket(bucket)) return `${databaseOfBucket(bucket)}:${rowText(key)}`;
  if (isTransactionBucket(bucket)) return `${databaseOfBucket(bucket)}:${transactionRecordText(key)}`;
  if (isFlushMarkBucket(bucket)) return `${databaseOfBucket(bucket)}:${flushMarkText(key)}`;
  if (isFeedBucket(bucket)) return `${databaseOfBucket(bucket)}:change feed@${key.subarray(2).toHex()}`;
  // A key this short is an index separator with no user key, only a full or partial ring position. Show that position
  // in hex.
  if (key.length <= KEY_PREFIX_BYTES && !isEmptyKey(key)) return `${bucket}:@${key.subarray(2).toHex()}`;
  if (hasStub(key)) return `${bucket}:@${key.subarray(2, KEY_PREFIX_BYTES).toHex()}`;
  const end = Math.min(key.length, KEY_PREFIX_BYTES + SHOWN_BYTES);
  return `${bucket}:"${printableText(key, KEY_PREFIX_BYTES, end)}"${end < key.length ? '…' : ''}`;
}

/**
 * Whether this stored key is the one for the empty user key. Such a key consists of only a database number and a hash
 * ring position. An index separator can have the same length, so the position is compared too.
 */
function isEmptyKey(key: Uint8Array): boolean {
  return key.length === KEY_PREFIX_BYTES && readU32BigEndian(key, 2) === ringPositionOf(key, 0, 0);
}

/** A separator with a stub (`../sstable/block-stub.ts`) has a run of zeros, and a position that is not its hash. */
function hasStub(key: Uint8Array): boolean {
  const hasZeros = key.subarray(KEY_PREFIX_BYTES).toHex().includes('00'.repeat(KEY_PREFIX_BYTES));
  return hasZeros && readU32BigEndian(key, 2) !== ringPositionOf(key, KEY_PREFIX_BYTES, key.length);
}

/** Shows a range bound in hex. It is truncated one byte after the key, which omits any appended stub. */
function boundText(bound: Uint8Array, keyBytes: number): string {
  return bound.subarray(2, KEY_PREFIX_BYTES + keyBytes + 1).toHex();
}

function pageText(key: Uint8Array): string {
  if (key.length !== KEY_PREFIX_BYTES + PAGE_KEY_BYTES) return `pages@${boundText(key, PAGE_KEY_BYTES)}`;
  const numberIn = (from: number, to: number): number =>
    key.subarray(KEY_PREFIX_BYTES + from, KEY_PREFIX_BYTES + to).reduce((sum, byte) => sum * 256 + byte, 0);
  return `page ${numberIn(12, 18)} of collection ${numberIn(0, 4)}:${numberIn(4, 12)}`;
}

function transactionRecordText(key: Uint8Array): string {
  if (key.length !== KEY_PREFIX_BYTES + TRANSACTION_KEY_BYTES)
    return `transactions@${boundText(key, TRANSACTION_KEY_BYTES)}`;
  return `transaction ${readU32BigEndian(key, KEY_PREFIX_BYTES + 4)} in slot ${slotOf(readU32BigEndian(key, 2))}`;
}

function flushMarkText(key: Uint8Array): string {
  if (key.length !== KEY_PREFIX_BYTES + FLUSH_MARK_KEY_BYTES) return `flush marks@${key.subarray(2).toHex()}`;
  const first = slotOf(readU32BigEndian(key, 2));
  return `flush mark of slots ${first} to ${first + SLOT_COUNT / SLOT_GROUP_COUNT - 1}`;
}

function rowText(key: Uint8Array): string {
  if (key.length < ROW_NAME_AT || hasStub(key)) return `search index@${key.subarray(2, KEY_PREFIX_BYTES).toHex()}`;
  const end = Math.min(key.length, ROW_NAME_AT + SHOWN_BYTES);
  return `index row of "${printableText(key, ROW_NAME_AT, end)}"${end < key.length ? '…' : ''}`;
}
