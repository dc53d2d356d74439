import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from '@torc/base/crc32c';
import { halfSipHash13, hash32 } from '@torc/base/hash';
import { xxh3 } from '@torc/base/xxh3';
import { xxh32, Xxh32Stream } from '@torc/base/xxh32';

const ascii = (text: string): Uint8Array => Uint8Array.from(text, (c) => c.charCodeAt(0));

test('CRC-32C gives the vectors of RFC 3720 B.4', () => {
  const zeros = new Uint8Array(32);
  const ones = new Uint8Array(32).fill(0xff);
  const up = Uint8Array.from({ length: 32 }, (_, i) => i);
  const down = Uint8Array.from({ length: 32 }, (_, i) => 31 - i);
  assert.equal(crc32c(zeros, 0, 32), 0x8a9136aa);
  assert.equal(crc32c(ones, 0, 32), 0x62a8ab43);
  assert.equal(crc32c(up, 0, 32), 0x46dd794e);
  assert.equal(crc32c(down, 0, 32), 0x113fdb5c);
  assert.equal(crc32c(ascii('123456789'), 0, 9), 0xe3069283);
});

test('CRC-32C computed in two parts equals the CRC of the whole, at every split and offset', () => {
  const bytes = Uint8Array.from({ length: 67 }, (_, i) => (i * 73) & 0xff);
  for (let start = 0; start < 9; start += 1) {
    const whole = crc32c(bytes, start, bytes.length);
    for (let cut = start; cut <= bytes.length; cut += 1) {
      assert.equal(crc32c(bytes, cut, bytes.length, crc32c(bytes, start, cut)), whole);
    }
  }
});

test('XXH32 matches the published test vectors and the reference implementation', () => {
  const texts: [string, number, number][] = [
    ['', 0, 0x02cc5d05],
    ['', 0x9e3779b1, 0x36b78ae7],
    ['a', 0, 0x550d7456],
    ['abc', 0, 0x32d153ff],
    ['Nobody inspects the spammish repetition', 0, 0xe2293b2f],
  ];
  for (const [text, seed, expected] of texts) {
    assert.equal(xxh32(ascii(text), 0, text.length, seed), expected, `${text} ${seed}`);
  }
  const ramps: [length: number, seed: number, sum: number][] = [
    [1, 0x0, 0xcf65b03e],
    [4, 0x0, 0x80691e66],
    [14, 0x0, 0xb40496fa],
    [15, 0x9e3779b1, 0x987c1d76],
    [16, 0x0, 0xb72837f4],
    [17, 0x9e3779b1, 0x5efdea16],
    [32, 0x0, 0x830741c1],
    [100, 0x0, 0x7f89ba44],
    [100, 0x9e3779b1, 0xfa996f24],
    [222, 0x0, 0x54774566],
    [222, 0x9e3779b1, 0xe83f02c5],
  ];
  for (const [length, seed, expected] of ramps) {
    for (const start of [0, 3]) {
      const bytes = Uint8Array.from({ length: start + length + 5 }, (_, i) => i - start);
      assert.equal(xxh32(bytes, start, start + length, seed), expected, `${length} bytes from ${start}, seed ${seed}`);
    }
  }
});

test('both checksums match their references for an input that is processed in several calls', () => {
  const bytes = Uint8Array.from({ length: 50_003 }, (_, i) => i % 251);
  assert.equal(xxh32(bytes, 3, bytes.length - 1, 0x9e3779b1), 0x1f9661da);
  assert.equal(crc32c(bytes, 3, bytes.length - 1), 0xd4fec3c7);
});

test('XXH32 detects every change confined to one 4-byte word', () => {
  const bytes = Uint8Array.from({ length: 61 }, (_, i) => (i * 73) & 0xff);
  const sum = xxh32(bytes, 0, bytes.length, 7);
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    for (const mask of [1, 3, 0x55]) {
      const changed = bytes.slice();
      changed[bit >> 3] = (changed[bit >> 3] as number) ^ ((mask << (bit & 7)) & 0xff);
      if (changed[bit >> 3] !== bytes[bit >> 3]) assert.notEqual(xxh32(changed, 0, bytes.length, 7), sum);
    }
  }
});

test('XXH3 matches the reference library at the input lengths where the algorithm switches code paths', () => {
  const vectors: [length: number, hash: bigint][] = [
    [0, 0x2d06800538d394c2n],
    [1, 0xf0f28117d57ca107n],
    [3, 0xec616ed013589db2n],
    [4, 0x8d273102f5562a2an],
    [8, 0x2fefe953e814f0fan],
    [9, 0x76317e66240f9b62n],
    [16, 0x08aea5316f795362n],
    [17, 0x9ed9cd65440b8e20n],
    [32, 0xf33f344a88157fden],
    [33, 0x0b9e5b71c08fcefen],
    [128, 0x6b9eb43c49b947e5n],
    [129, 0x313be69c643d3efcn],
    [240, 0xcbfb878e479b654en],
    [241, 0x3ce3ffdc1dad44f9n],
    [1024, 0xe177f7ddbb8cee99n],
    [1025, 0x250cca12f451945an],
    [100_000, 0x5b80dc196e4f5bc7n],
  ];
  for (const [length, expected] of vectors) {
    const input = Uint8Array.from({ length }, (_, i) => (i * i + 7 * i + 200) % 251);
    assert.equal(xxh3(input, 0, length), expected, `${length} bytes`);
    const padded = new Uint8Array(length + 9).fill(0xff).subarray(1);
    padded.set(input, 3);
    assert.equal(xxh3(padded, 3, 3 + length), expected, `${length} bytes inside a larger array`);
  }
});

test('hash32 is MurmurHash3 x86_32: published vectors', () => {
  const vectors: [string, number, number][] = [
    ['', 0, 0],
    ['', 1, 0x514e28b7],
    ['', 0xffffffff, 0x81f16f39],
    ['test', 0, 0xba6bd213],
    ['test', 0x9747b28c, 0x704b81dc],
    ['Hello, world!', 0, 0xc0363e43],
    ['Hello, world!', 0x9747b28c, 0x24884cba],
    ['The quick brown fox jumps over the lazy dog', 0, 0x2e4ff723],
    ['The quick brown fox jumps over the lazy dog', 0x9747b28c, 0x2fa826cd],
  ];
  for (const [text, seed, expected] of vectors) {
    const bytes = ascii(text);
    assert.equal(hash32(bytes, 0, bytes.length, seed), expected, `${text} ${seed}`);
  }
});

/**
 * A reference implementation of HalfSipHash, used to check `halfSipHash13`. It follows the paper, and takes the numbers
 * of rounds as a parameter.
 */
function halfSipHash(rounds: [number, number], bytes: Uint8Array, k0: number, k1: number): number {
  let [v0, v1, v2, v3] = [k0, k1, 0x6c796765 ^ k0, 0x74656462 ^ k1];
  const rotate = (x: number, b: number): number => (x << b) | (x >>> (32 - b));
  const round = (): void => {
    v0 = (v0 + v1) | 0;
    v1 = rotate(v1, 5) ^ v0;
    v0 = rotate(v0, 16);
    v2 = (v2 + v3) | 0;
    v3 = rotate(v3, 8) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = rotate(v3, 7) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = rotate(v1, 13) ^ v2;
    v2 = rotate(v2, 16);
  };
  const padded = new Uint8Array(Math.floor(bytes.length / 4) * 4 + 4);
  padded.set(bytes);
  padded[padded.length - 1] = bytes.length;
  const view = new DataView(padded.buffer);
  for (let at = 0; at < padded.length; at += 4) {
    const word = view.getInt32(at, true);
    v3 ^= word;
    for (let i = 0; i < rounds[0]; i += 1) round();
    v0 ^= word;
  }
  v2 ^= 0xff;
  for (let i = 0; i < rounds[1]; i += 1) round();
  return (v1 ^ v3) >>> 0;
}

test('the HalfSipHash reference implementation in this test matches the published 2-4 test vectors', () => {
  // From the authors' vectors: key 00 01 .. 07, input 00 01 .. of growing length, 32-bit output, little-endian.
  const expected = [0x5b9f35a9, 0xb85a4727, 0x03a662fa, 0x04e7fe8a];
  expected.forEach((hash, length) => {
    const input = Uint8Array.from({ length }, (_, i) => i);
    assert.equal(halfSipHash([2, 4], input, 0x03020100, 0x07060504), hash);
  });
});

test('halfSipHash13 agrees with the reference at every length, offset and key', () => {
  const bytes = Uint8Array.from({ length: 80 }, (_, i) => (i * 151 + 7) & 0xff);
  for (let start = 0; start < 4; start += 1) {
    for (let length = 0; length < 70; length += 1) {
      const key0 = Math.imul(length + 1, 0x9e3779b1) | 0;
      const key1 = Math.imul(start + 3, 0x85ebca6b) | 0;
      const input = bytes.subarray(start, start + length);
      assert.equal(halfSipHash13(bytes, start, start + length, key0, key1), halfSipHash([1, 3], input, key0, key1));
    }
  }
});

test('XXH32 of three parts equals that of the whole input, wherever it is split', () => {
  const bytes = Uint8Array.from({ length: 70 }, (_, at) => at * 37 + 11);
  for (const length of [0, 5, 15, 16, 17, 48, 70]) {
    const expected = xxh32(bytes, 0, length, 0x9e3779b1);
    for (let first = 0; first <= length; first += 1) {
      for (let second = first; second <= length; second += 1) {
        const parts = [bytes.subarray(0, first), bytes.subarray(first, second), bytes.subarray(second, length)];
        const stream = new Xxh32Stream(0x9e3779b1);
        for (const part of parts) {
          stream.update(part);
          // Other inputs may be hashed in between.
          xxh32(bytes, 0, 64);
        }
        assert.equal(stream.digest(), expected, `${length} bytes split at ${first} and ${second}`);
      }
    }
  }
});
