import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import * as fc from 'fast-check';
import {
  decodeMultiSlotUsageEntries,
  encodeMultiSlotUsageEntries,
  MAX_GROUPS,
  mergeMultiSlotUsageEntries,
  type MultiSlotUsageEntry,
} from '../../src/usage/usage-document.ts';

const mainEntries = fc.array(
  fc.record({
    db: fc.nat(2),
    kind: fc.constantFrom('cleared', 'fails', 'slower', 'loses-atomicity', 'unrecorded' as const),
    atMs: fc.nat(5),
    example: fc.constantFrom('', 'sum 1', "MGET with keys 'a' and 'b'"),
  }),
);

const groupEntries = fc.array(
  fc.record<MultiSlotUsageEntry>({
    db: fc.constant(0),
    kind: fc.constant('fails'),
    atMs: fc.nat(9),
    example: fc.constant(''),
    group: fc.record({
      command: fc.nat(9).map(String),
      keyPrefixes: fc.array(fc.constantFrom('', '1', 'a b:*'), { maxLength: 2 }),
      count: fc.nat(3),
    }),
  }),
  { maxLength: MAX_GROUPS, size: 'max' },
);

const entries = fc.tuple(mainEntries, groupEntries).map((both) => both.flat());

const VERSION_3 = readFileSync(new URL('../fixtures/uses-3', import.meta.url), 'latin1');

const VERSION_2 = `torc uses 2
0 last-minute 1735689600250 28928160 12
0 most-uses 1 12
0 slower 1735689600250 RENAME with keys 'a:1' and 'b'
0 slower 1735689600250\t12\tRENAME\ta:*\tb
sum ca0ecb06
`;

const VERSION_1 = `torc uses 1
0 cleared 1735689600000
0 fails 1735689600250 RENAME with keys 'a' and 'b'
3 unrecorded 1735689500000
sum c353b3e9
`;

test('merging usage entries in any order gives the same document, which survives a round trip', async () => {
  await fc.assert(
    fc.property(entries, entries, entries, (a, b, c) => {
      const left = encodeMultiSlotUsageEntries(
        mergeMultiSlotUsageEntries([...mergeMultiSlotUsageEntries([...a, ...b]), ...c]),
      );
      const right = encodeMultiSlotUsageEntries(
        mergeMultiSlotUsageEntries([...mergeMultiSlotUsageEntries([...c, ...b, ...c]), ...a]),
      );
      assert.deepEqual(left, right);
      assert.deepEqual(encodeMultiSlotUsageEntries(decodeMultiSlotUsageEntries(left)), left);
    }),
  );
});

test('a version 1 usage document is decoded, and any changed or missing byte is detected', () => {
  const bytes = asciiBytes(VERSION_1);
  assert.equal(latin1Text(encodeMultiSlotUsageEntries(decodeMultiSlotUsageEntries(bytes))), VERSION_1);
  for (const [at, byte] of bytes.entries()) {
    for (const bit of [0x01, 0x80])
      assert.throws(() => decodeMultiSlotUsageEntries(bytes.with(at, byte ^ bit)), CodecError);
    assert.throws(() => decodeMultiSlotUsageEntries(bytes.subarray(0, at)), CodecError);
  }
});

test('a version 2 usage document is decoded with its counts, and without its statistics', () => {
  const use = { db: 0, kind: 'slower', atMs: 1_735_689_600_250 };
  assert.deepEqual(decodeMultiSlotUsageEntries(asciiBytes(VERSION_2)), [
    { ...use, example: "RENAME with keys 'a:1' and 'b'" },
    { ...use, example: '', group: { command: 'RENAME', keyPrefixes: ['a:*', 'b'], count: 12 } },
  ]);
});

test('a version 3 usage document is decoded without its daily peaks', () => {
  assert.deepEqual(decodeMultiSlotUsageEntries(asciiBytes(VERSION_3)), []);
});
