/**
 * Tests the byte reader: numbers survive a round trip, non-canonical encodings are rejected, and no read passes the end
 * of the input.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodecError } from '../src/errors.ts';
import * as fc from 'fast-check';
import { ByteReader } from '../src/byte-reader.ts';
import { ByteWriter } from '../src/byte-writer.ts';

function readVarint(...bytes: readonly number[]): number {
  return new ByteReader('a number', Uint8Array.from(bytes)).varint();
}

test('varint, u53 and f64 values round-trip through ByteWriter and ByteReader', async () => {
  const number = fc.oneof(
    fc.maxSafeNat(),
    fc.nat(300),
    fc.integer({ min: 1, max: 52 }).map((bits) => 2 ** bits),
  );
  const all = fc.property(number, fc.double({ noNaN: true }), (whole, real) => {
    const writer = new ByteWriter(1);
    writer.varint(whole);
    const length = writer.end;
    writer.u53(whole);
    writer.f64(real);
    const reader = new ByteReader('numbers', writer.written);
    assert.deepEqual([reader.varint(), reader.at, reader.u53(), reader.f64()], [whole, length, whole, real]);
    assert.ok(reader.isDone);
    assert.ok(length === 1 || whole >= 2 ** (7 * (length - 1)), `${whole} has ${length} bytes`);
  });
  await fc.assert(all, { numRuns: 1000 });
});

test('a varint that is not in its shortest form, is unterminated or is too large is rejected', () => {
  assert.equal(readVarint(0), 0);
  assert.equal(readVarint(0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f), Number.MAX_SAFE_INTEGER);
  assert.throws(() => readVarint(0x80, 0), /not in its shortest form/);
  assert.throws(() => readVarint(0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x10), /exceeds 2\^53 - 1/);
  assert.throws(() => readVarint(0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0), /varint is too long/);
  assert.throws(() => readVarint(0x80), CodecError);
});

test('a read past the end offset throws, even if the underlying array is longer', () => {
  const reader = new ByteReader('a part', new Uint8Array(10), 0, 4);
  assert.throws(() => reader.raw(5), /a part, near byte 0: unexpected end of data: need 5 bytes, have 4/);
  assert.equal(reader.u32(), 0);
  assert.throws(() => reader.u8(), CodecError);
});
