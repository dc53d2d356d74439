/** Compares hexadecimal decoding with that of `Buffer`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeHex } from '../src/hex.ts';

test('every byte value is decoded from hex, in upper and lower case', () => {
  const bytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  const text = Buffer.from(bytes).toString('hex');
  assert.deepEqual([decodeHex(text), decodeHex(text.toUpperCase())], [bytes, bytes]);
});

test('decodeHex rejects an odd length and non-hexadecimal characters', () => {
  assert.equal(decodeHex('abc'), undefined);
  for (let code = 0; code < 512; code += 1) {
    const char = String.fromCharCode(code);
    for (const pair of [`${char}0`, `0${char}`])
      assert.equal(decodeHex(pair) !== undefined, /[\da-f]/i.test(char), pair);
  }
});
