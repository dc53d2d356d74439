/** Compares the URL-safe Base64 functions with those of Node.js. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeBase64Url, encodeBase64Url } from '../src/base64url.ts';

test('bytes of any length are encoded as Node.js does, and decoded again', () => {
  for (let length = 0; length < 300; length += 1) {
    const bytes = Uint8Array.from({ length }, (_, at) => at * 151 + length);
    const text = encodeBase64Url(bytes);
    assert.deepEqual([text, decodeBase64Url(text)], [Buffer.from(bytes).toString('base64url'), bytes]);
  }
});

test('other characters are refused', () => {
  for (const text of ['ab=', 'a+b/', 'ab\n']) assert.equal(decodeBase64Url(text), undefined);
});
