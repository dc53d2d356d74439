/** Checks `EngineKeySet` against a `Set` of strings. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import * as fc from 'fast-check';
import { ChangeListReader, encodeKeyList } from '../../../src/replication/replica-store/change-list.ts';
import { EngineKeySet } from '../../../src/replication/replica-store/key-set.ts';

const SECRET = { hashKey0: 1, hashKey1: 2 };

function keysOf(lists: readonly Uint8Array[]): string[] {
  return lists.flatMap((list) => {
    const keys: string[] = [];
    for (const reader = new ChangeListReader(list); reader.next();)
      keys.push(latin1Text(list, reader.keyStart, reader.keyEnd));
    return keys;
  });
}

/** Generates keys in two databases. Some keys are larger than one of the set's key lists. */
const key = fc
  .tuple(fc.nat(1), fc.nat(300), fc.constantFrom(0, 0, 0, 0, 0, 0, 100, 9000))
  .map(([bucket, name, padding]) => `\0${String.fromCharCode(bucket)}\0\0\0\0${name}${'.'.repeat(padding)}`);

test('a key set lists each key once, and adding keys does not change lists returned earlier', async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(key, { maxLength: 100, size: 'max' }), { maxLength: 6 }), (additions) => {
      const [set, model] = [new EngineKeySet(SECRET), new Set<string>()];
      for (const keys of additions) {
        const [before, expected] = [set.lists(), [...model]];
        set.add(encodeKeyList(keys.map(latin1Bytes)));
        for (const added of keys) model.add(added);
        assert.deepEqual(keysOf(before), expected);
        assert.deepEqual(keysOf(set.lists()), [...model]);
      }
    }),
    { numRuns: 20 },
  );
});

test('keys with the same hash are kept separately, and duplicate keys use no more memory', () => {
  // These keys differ only in their ring position, which the hash ignores.
  const keys = encodeKeyList(['\0\0aaaakey', '\0\0bbbbkey'].map(latin1Bytes));
  const set = new EngineKeySet(SECRET);
  set.add(keys);
  const { sizeBytes } = set;
  for (let n = 0; n < 1000; n += 1) set.add(keys);
  assert.deepEqual([keysOf(set.lists()).length, set.sizeBytes], [2, sizeBytes]);
});
