/** Compares SHA-1 with Node's implementation, at every length around the block boundaries. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { sha1Hex } from '../src/sha1.ts';

test('sha1Hex matches node:crypto at every length around the block boundaries', () => {
  for (const length of [...Array(200).keys(), 70_000]) {
    const bytes = Buffer.from(Array.from({ length }, (_, at) => (at * 167 + length) & 0xff));
    assert.equal(sha1Hex(bytes.toString('latin1')), createHash('sha1').update(bytes).digest('hex'), `${length} bytes`);
  }
});
