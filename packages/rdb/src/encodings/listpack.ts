/**
 * Listpacks, which hold small collections since Redis 7.0, and the entries of streams.
 *
 *     listpack = u32 size | u16 count, or 65535 if there are more | (item | item's size, for reading backwards)* | ff
 *     item     = 0xxxxxxx                    unsigned integer
 *              | 10LLLLLL bytes              string
 *              | 110xxxxx xxxxxxxx           signed integer, big-endian
 *              | 1110LLLL LLLLLLLL bytes     string; the length is big-endian
 *              | f0 u32 bytes                string
 *              | f1 i16 | f2 i24 | f3 i32 | f4 i64
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { writeU16, writeU32 } from '@torc/base/bytes';
import { type PackedItem, type PackedItems, readSignedInteger } from './packed-item.ts';

const HEADER_BYTES = 6;
const UNKNOWN_COUNT = 0xffff;
const LONG_STRING = 0xf0;
const INT16 = 0xf1;
const INT32 = 0xf3;
const INT64 = 0xf4;
const END = 0xff;

/**
 * Redis 7.0 writes these sizes of an item with a leading zero byte, and Redis 8.8 and Valkey 9.1 without. Each of them
 * reads only its own form. The reader accepts both, and the writer follows Redis 7.0.
 */
const PADDED_SIZES: readonly number[] = [0x3fff, 0x1fffff, 0xfffffff];

const LONG_STRING_HEADER_BYTES = 5;

/** Whether a listpack with a string of this length is unreadable for either Redis 7.0 or the newest servers. */
export function isUnportableListpackStringLength(lengthBytes: number): boolean {
  return PADDED_SIZES.includes(LONG_STRING_HEADER_BYTES + lengthBytes);
}

export function* listpackItems(bytes: Uint8Array): PackedItems {
  const reader: ByteReader = new ByteReader('listpack', bytes);
  reader.require(reader.u32() === bytes.length, 'wrong size');
  const declaredCount = reader.u16();
  let count = 0;
  for (let first = reader.u8(); first !== END; first = reader.u8()) {
    const start = reader.at - 1;
    const item = readItem(reader, first);
    const sizeBytes = reader.at - start;
    const isPadded = PADDED_SIZES.includes(sizeBytes) && bytes[reader.at] === 0;
    reader.take(backLengthBytes(sizeBytes) + Number(isPadded));
    count += 1;
    yield item;
  }
  reader.finish();
  reader.require(declaredCount === count || declaredCount === UNKNOWN_COUNT, 'wrong number of items');
}

function readItem(reader: ByteReader, first: number): PackedItem {
  if (first < 0x80) return first;
  if (first < 0xc0) return reader.raw(first & 0x3f);
  if (first < 0xe0) return (((first << 8) | reader.u8()) << 19) >> 19;
  if (first < LONG_STRING) return reader.raw(((first & 0x0f) << 8) | reader.u8());
  if (first === LONG_STRING) return reader.raw(reader.u32());
  reader.require(first <= INT64, 'unknown encoding');
  return readSignedInteger(reader, first === INT64 ? 8 : first - INT16 + 2);
}

export class ListpackWriter {
  readonly #out = new ByteWriter(256, HEADER_BYTES);
  #count = 0;

  string(bytes: Uint8Array): void {
    const out = this.#out;
    const start = out.end;
    if (bytes.length < 0x40) out.u8(0x80 | bytes.length);
    else if (bytes.length < 0x1000) {
      out.u8(0xe0 | (bytes.length >>> 8));
      out.u8(bytes.length & 0xff);
    } else {
      out.u8(LONG_STRING);
      out.u32(bytes.length);
    }
    out.raw(bytes);
    this.#endItem(start);
  }

  /** `value` must be a signed 64-bit integer. */
  integer(value: number | bigint): void {
    const out = this.#out;
    const start = out.end;
    const near = Number(value);
    if (near >= 0 && near < 0x80) out.u8(near);
    else if (near === (near << 16) >> 16) {
      out.u8(INT16);
      out.u16(near);
    } else if (near === (near | 0)) {
      out.u8(INT32);
      out.u32(near);
    } else {
      out.u8(INT64);
      out.u32(Number(BigInt.asUintN(32, BigInt(value))));
      out.u32(Number(BigInt(value) >> 32n));
    }
    this.#endItem(start);
  }

  finish(): Uint8Array {
    const out = this.#out;
    out.u8(END);
    writeU32(out.bytes, 0, out.end);
    writeU16(out.bytes, 4, Math.min(this.#count, UNKNOWN_COUNT));
    return out.written;
  }

  /** Appends the item's size in groups of 7 bits, big-endian. All bytes but the first have their top bit set. */
  #endItem(start: number): void {
    const sizeBytes = this.#out.end - start;
    const top = backLengthBytes(sizeBytes) + Number(PADDED_SIZES.includes(sizeBytes)) - 1;
    this.#out.u8(sizeBytes >>> (7 * top));
    for (let group = top - 1; group >= 0; group -= 1) this.#out.u8(0x80 | ((sizeBytes >>> (7 * group)) & 0x7f));
    this.#count += 1;
  }
}

function backLengthBytes(itemBytes: number): number {
  return Math.ceil((32 - Math.clz32(itemBytes)) / 7);
}
