/** Tests how `torc inspect` shows the keys of hidden buckets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyText } from '../../src/inspect/key-text.ts';

test('the key of an intent or commit record is shown with its database and slot', () => {
  const prefix = [0x80, 1, 0, 0x14, 0, 0];
  assert.equal(keyText(Uint8Array.of(...prefix, 0, 0, 0x40, 5, 0, 0, 0, 2)), '1:transaction 2 in slot 5');
  assert.equal(keyText(Uint8Array.of(...prefix)), '1:transactions@00140000');
});
