import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hash32 } from '@torc/base/hash';
import { crc16, partitionOf, ringPositionOf, slotOf } from '@torc/base/position';

const ascii = (text: string): Uint8Array => Uint8Array.from(text, (c) => c.charCodeAt(0));
const slot = (text: string): number => slotOf(ringPositionOf(ascii(text), 0, text.length));

test('CRC16-XMODEM matches its published check value', () => {
  assert.equal(crc16(ascii('123456789'), 0, 9), 0x31c3);
});

test('CRC16 computed four bytes at a time equals the bytewise CRC, at every length', () => {
  const bytes = Uint8Array.from({ length: 70 }, (_, i) => i * 151 + 13);
  let crc = 0;
  for (let end = 0; end <= bytes.length; end += 1) {
    assert.equal(crc16(bytes, 0, end), crc, `${end} bytes`);
    crc ^= (bytes[end] ?? 0) << 8;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1) & 0xffff;
  }
});

test('slots are those of Redis Cluster (redis-cli CLUSTER KEYSLOT)', () => {
  const vectors: [string, number][] = [
    ['', 0],
    ['foo', 12182],
    ['bar', 5061],
    ['hello', 866],
    ['somekey', 11058],
    ['foo{hash_tag}', 2515],
    ['hash_tag', 2515],
    ['{user1000}.following', 3443],
    ['{user1000}.followers', 3443],
    ['foo{}{bar}', 8363],
    ['foo{{bar}}zap', 4015],
    ['foo{bar}{zap}', 5061],
  ];
  for (const [key, expected] of vectors) assert.equal(slot(key), expected, key);
});

test('keys with the same hash tag share a ring position, whose low 18 bits come from hash32 of the tag', () => {
  const tag = ascii('user:1');
  const position = ringPositionOf(tag, 0, tag.length);
  assert.equal(position & 0x3ffff, hash32(tag, 0, tag.length, 0) >>> 14);
  const tagged = ascii('cart{user:1}x');
  assert.equal(ringPositionOf(tagged, 0, tagged.length), position);
});

test('the one-pass ring position equals slot and hash computed separately, with and without hash tags', () => {
  const expected = (bytes: Uint8Array): number => {
    const open = bytes.indexOf(0x7b);
    const close = open < 0 ? -1 : bytes.indexOf(0x7d, open + 1);
    const tag = close > open + 1 ? bytes.subarray(open + 1, close) : bytes;
    return (((crc16(tag, 0, tag.length) % 16384) << 18) | (hash32(tag, 0, tag.length, 0) >>> 14)) >>> 0;
  };
  for (let length = 0; length <= 24; length += 1) {
    for (let round = 0; round < 60; round += 1) {
      // Arbitrary bytes, including values adjacent to `{` and `}` and values with the top bit set.
      const bytes = Uint8Array.from({ length }, (_, i) => (i * 151 + round * 77 + length * 13) & 0xff);
      assert.equal(ringPositionOf(bytes, 0, length), expected(bytes), `${length} bytes, round ${round}`);
      if (length === 0) continue;
      bytes[round % length] = 0x7b;
      assert.equal(ringPositionOf(bytes, 0, length), expected(bytes), `${length} bytes with a brace, round ${round}`);
      bytes[(round * 7) % length] = 0x7d;
      assert.equal(ringPositionOf(bytes, 0, length), expected(bytes), `${length} bytes with braces, round ${round}`);
    }
  }
});

test("bytes outside the key's range do not affect its slot", () => {
  const around = ascii('{a}foo{b}');
  assert.equal(slotOf(ringPositionOf(around, 3, 6)), 12182);
});

test('the partition is the top bits of the ring position, and 0 if there is only one partition', () => {
  assert.equal(partitionOf(0xffffffff, 0), 0);
  assert.equal(partitionOf(0xffffffff, 8), 255);
  assert.equal(partitionOf(0x80000000, 1), 1);
  assert.equal(partitionOf(0x7fffffff, 1), 0);
  for (const position of [0, 1, 0x12345678, 0xfedcba98, 0xffffffff]) {
    for (let bits = 0; bits < 14; bits += 1) {
      assert.equal(partitionOf(position, bits + 1) >>> 1, partitionOf(position, bits));
    }
  }
});
