/**
 * Converts CBOR (RFC 8949) to JSON text. Redis 8.8 saves documents in it, with arrays of numbers as little-endian typed
 * arrays (RFC 8746). Decoding into JavaScript values would lose the order of numeric names, and the point of `1.0`.
 */
import { dataViewOf } from '@torc/base/bytes';
import { checkDepth, JsonError } from './limits.ts';
import { formatNumber, isRepresentable, type JsonNumber } from './numbers.ts';
import type { Steps } from './steps.ts';
import { quote } from './strings.ts';
import { JsonWriter } from './writer.ts';

const MAJOR = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6, simple: 7 } as const;
const SIMPLE_VALUES: Readonly<Record<number, string>> = { 0xf4: 'false', 0xf5: 'true', 0xf6: 'null' };

/** The size of a number in bytes, and how to read it. */
type NumberLayout = readonly [number, (words: DataView, at: number) => JsonNumber];

/** By their first byte. Unlike those in typed arrays, these are big-endian, and stand for exact doubles. */
const FLOATS: Readonly<Record<number, NumberLayout>> = {
  0xf9: [2, (words, at) => words.getFloat16(at)],
  0xfa: [4, (words, at) => words.getFloat32(at)],
  0xfb: [8, (words, at) => words.getFloat64(at)],
};

const FLOAT_BITS = new DataView(new ArrayBuffer(4));

/** By their tag. The last is Redis's own tag for bfloat16. */
const TYPED_ARRAYS: Readonly<Record<number, NumberLayout>> = {
  64: [1, (words, at) => BigInt(words.getUint8(at))],
  69: [2, (words, at) => BigInt(words.getUint16(at, true))],
  70: [4, (words, at) => BigInt(words.getUint32(at, true))],
  71: [8, (words, at) => words.getBigUint64(at, true)],
  72: [1, (words, at) => BigInt(words.getInt8(at))],
  77: [2, (words, at) => BigInt(words.getInt16(at, true))],
  78: [4, (words, at) => BigInt(words.getInt32(at, true))],
  79: [8, (words, at) => words.getBigInt64(at, true)],
  84: [2, (words, at) => shortestDecimalOf(words.getFloat16(at, true))],
  85: [4, (words, at) => shortestDecimalOf(words.getFloat32(at, true))],
  86: [8, (words, at) => words.getFloat64(at, true)],
  0x10000: [
    2,
    (words, at) => {
      FLOAT_BITS.setUint32(0, words.getUint16(at, true) << 16);
      return shortestDecimalOf(FLOAT_BITS.getFloat32(0));
    },
  ],
};

/** Throws a `JsonError`. Names and UTF-8 are not checked, so the result must still pass through `minify`. */
export function* jsonOfCbor(bytes: Uint8Array): Steps<Uint8Array> {
  const converter = new Converter(bytes);
  yield* converter.item(0);
  if (converter.at < bytes.length) fail('bytes follow the value');
  return converter.output.written;
}

class Converter {
  readonly output: JsonWriter;
  at = 0;
  readonly #bytes: Uint8Array;
  readonly #words: DataView;

  constructor(bytes: Uint8Array) {
    this.output = new JsonWriter(2 * bytes.length);
    this.#bytes = bytes;
    this.#words = dataViewOf(bytes);
  }

  *item(depth: number): Steps {
    const { output } = this;
    if (output.shouldYield()) yield;
    const first = this.#words.getUint8(this.#take(1));
    const major = first >> 5;
    if (major === MAJOR.simple) {
      const float = FLOATS[first];
      return float === undefined ? output.ascii(SIMPLE_VALUES[first] ?? fail('unknown value')) : this.#number(float);
    }
    const argument = this.#argument(first);
    if (major === MAJOR.unsigned) return output.ascii(String(argument));
    if (major === MAJOR.negative) return output.ascii(String(-1n - argument));
    const count = Number(argument);
    if (major === MAJOR.text) return output.raw(yield* quote(this.#bytes.subarray(this.#take(count), this.at)));
    if (major === MAJOR.tag) return yield* this.#typedArray(TYPED_ARRAYS[count] ?? fail(`unknown tag ${argument}`));
    if (major === MAJOR.bytes) fail('a byte string has no tag');
    checkDepth(depth + 1);
    output.ascii(major === MAJOR.map ? '{' : '[');
    for (let index = 0; index < count; index += 1) {
      if (index > 0) output.ascii(',');
      yield* this.item(depth + 1);
      if (major === MAJOR.array) continue;
      output.ascii(':');
      yield* this.item(depth + 1);
    }
    output.ascii(major === MAJOR.map ? '}' : ']');
  }

  *#typedArray(layout: NumberLayout): Steps {
    const { output } = this;
    const first = this.#words.getUint8(this.#take(1));
    const count = Number(this.#argument(first)) / layout[0];
    if (first >> 5 !== MAJOR.bytes || !Number.isInteger(count)) fail('invalid typed array');
    output.ascii('[');
    for (let index = 0; index < count; index += 1) {
      if (index > 0) output.ascii(',');
      this.#number(layout);
      if (output.shouldYield()) yield;
    }
    output.ascii(']');
  }

  #number([sizeBytes, read]: NumberLayout): void {
    const value = read(this.#words, this.#take(sizeBytes));
    this.output.ascii(isRepresentable(value) ? formatNumber(value) : fail('a number is not finite'));
  }

  /** Reads the length or integer that an item's first byte announces. Redis writes no indefinite lengths. */
  #argument(first: number): bigint {
    const code = first & 0x1f;
    if (code < 24) return BigInt(code);
    if (code > 27) fail('unsupported length');
    const bytes = this.#bytes.subarray(this.#take(2 ** (code - 24)), this.at);
    return bytes.reduce((value, byte) => (value << 8n) | BigInt(byte), 0n);
  }

  /** Returns the offset of the next `count` bytes, and advances past them. */
  #take(count: number): number {
    if (count > this.#bytes.length - this.at) fail('the data ends too early');
    this.at += count;
    return this.at - count;
  }
}

/** Redis prints the elements of narrow arrays with the fewest digits that identify a 32-bit float. */
function shortestDecimalOf(float: number): number {
  for (let digits = 1; digits <= 9 && float !== 0; digits += 1) {
    const decimal = Number(float.toPrecision(digits));
    if (Math.fround(decimal) === float) return decimal;
  }
  return float;
}

function fail(reason: string): never {
  throw new JsonError(`invalid CBOR: ${reason}`);
}
