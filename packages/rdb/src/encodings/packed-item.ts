/** An item of a listpack, a ziplist or an intset. These encodings store a string of decimal digits as an integer. */
import type { ByteReader } from '@torc/base/byte-reader';
import { latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { allocateSlabBytes } from '@torc/base/slab';

export type PackedItem = Uint8Array | number | bigint;

/** Decodes and checks items one at a time. Invalid bytes cause a `CodecError`. */
export type PackedItems = IteratorObject<PackedItem, void, void>;

/** Reads a signed little-endian integer of 1, 2, 3, 4 or 8 bytes. */
export function readSignedInteger(reader: ByteReader, sizeBytes: number): number | bigint {
  if (sizeBytes === 8) return BigInt(reader.u32()) | (BigInt(reader.u32() | 0) << 32n);
  let value = 0;
  for (let shift = 0; shift < 8 * sizeBytes; shift += 8) value |= reader.u8() << shift;
  const unusedBits = 32 - 8 * sizeBytes;
  return (value << unusedBits) >> unusedBits;
}

/** Returns an item that must exist, such as the value after a field. */
export function nextItem(items: PackedItems): PackedItem {
  const { value } = items.next();
  if (value === undefined) throw new CodecError('a packed collection ends within an element');
  return value;
}

export function itemAsBytes(item: PackedItem): Uint8Array {
  if (typeof item === 'object') return item;
  const text = String(item);
  const bytes = allocateSlabBytes(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}

export function itemAsInteger(item: PackedItem): number | bigint {
  if (typeof item === 'object') throw new CodecError('a packed collection has a string in place of an integer');
  return item;
}

const MAX_SCORE_BYTES = 400;
const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const INFINITY = /^[+-]?inf(?:inity)?$/i;

export function itemAsScore(item: PackedItem): number {
  if (typeof item !== 'object') return Number(item);
  const text = item.length <= MAX_SCORE_BYTES ? latin1Text(item) : '';
  if (DECIMAL.test(text)) return Number(text);
  if (INFINITY.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
  throw new CodecError('a score is not a number');
}
