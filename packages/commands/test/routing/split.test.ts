/** Tests the error reply of a multi-key command that wrote only some of its keys. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { multiKeyPartialFailureError } from '../../src/routing/split.ts';

const refused = { code: 'UNAVAILABLE', text: 'no leader', key: Buffer.from('a') };

test('the error of a partly failed multi-key write names each failed key, and prefers UNKNOWN to other codes', () => {
  assert.equal(
    multiKeyPartialFailureError(3, [refused, { code: 'UNKNOWN id=7', text: 'no answer', key: Buffer.from('b') }]),
    "UNKNOWN id=7 no answer; 1 of 3 keys succeeded; failed or unknown: 'a' (UNAVAILABLE), 'b' (UNKNOWN id=7)",
  );
});

test('the error of a multi-key write stays one short line when many long keys fail', () => {
  const failed = Array.from({ length: 20 }, () => ({ ...refused, key: Buffer.from(`\r\n${'k'.repeat(1000)}`) }));
  assert.match(multiKeyPartialFailureError(20, failed), /^UNAVAILABLE [^\r\n]{1,1000} and 12 more$/);
});

test('the error of a multi-key write omits "nothing was written" if some of its keys were written', () => {
  const full = { ...refused, code: 'DISKFULL', text: 'the disk is full: nothing was written; deletes work' };
  assert.equal(
    multiKeyPartialFailureError(2, [full]),
    "DISKFULL the disk is full; deletes work; 1 of 2 keys succeeded; failed or unknown: 'a' (DISKFULL)",
  );
});
