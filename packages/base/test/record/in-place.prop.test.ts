/**
 * Tests that overwriting an encoded record in place gives the same bytes as `recordAfterWrite` followed by
 * `encodeRecord`.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRecord } from '@torc/base/record/codec';
import {
  versionVectorEndOffset,
  overwriteRecordInPlace,
  VersionVectorScanResult,
  writeRecordHeaderForNewKey,
} from '@torc/base/record/in-place';
import {
  readHighestVersionVectorStamp,
  optionalRecordFieldsBytes,
  writeOptionalRecordFields,
} from '@torc/base/record/encoded-record';
import { recordAfterWrite } from '@torc/base/record/write';
import * as fc from 'fast-check';
import { anyRecord } from './arbitrary.ts';

test('overwriting a record in place gives the same bytes as recordAfterWrite and encodeRecord', async () => {
  const anyId = fc.option(fc.uint8Array({ minLength: 1, maxLength: 64 }), { nil: undefined });
  let rewritten = 0;
  await fc.assert(
    fc.property(
      anyRecord,
      fc.integer({ min: 1, max: 4 }),
      fc.nat(40),
      anyId,
      fc.constantFrom(0, 45),
      fc.uint8Array({ maxLength: 9 }),
      (old, actor, lineageFloor, id, firstStamp, value) => {
        const before = encodeRecord(old);
        const place = new Uint8Array(before.length + 100);
        place.set(before, 3);
        const words = new DataView(place.buffer);
        const seen = new VersionVectorScanResult();
        seen.scan(words, 3, { actor, lineageFloor });
        const { highest, own } = seen;
        assert.equal(highest, readHighestVersionVectorStamp(before, 0));
        if (own < 0) return;
        rewritten += 1;
        const stamp = 50;
        const tombstone = value.length === 0;
        const valueBytes = value.length;
        const version = {
          actor,
          stamp,
          lineageFloor,
          tombstone,
          expiresAtMs: 0,
          id,
          firstStamp,
          valueBytes,
          type: 0 as const,
        };
        const size = versionVectorEndOffset(words, 3) + optionalRecordFieldsBytes(version) + valueBytes;
        const valueAt = writeOptionalRecordFields(place, overwriteRecordInPlace(words, 3, own, version), version);
        place.set(value, valueAt);
        const next = {
          value,
          ...(tombstone ? { tombstone } : {}),
          ...(id === undefined ? {} : { id }),
          ...(firstStamp === 0 ? {} : { firstStamp }),
        };
        const expected = encodeRecord(recordAfterWrite(old, next, { actor, stamp }, { lineageFloor }));
        assert.deepEqual(place.slice(3, 3 + size), Uint8Array.from(expected));
      },
    ),
    { numRuns: 2000 },
  );
  assert.ok(rewritten > 200, `only ${rewritten} of the records could be written over`);
});

test('writeRecordHeaderForNewKey gives the same bytes as encodeRecord, even in a buffer that is not zeroed', async () => {
  const time = fc.integer({ min: 1, max: 2 ** 50 });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 2 ** 32 - 1 }), time, time, (actor, stamp, expiresAtMs) => {
      const next = { value: new Uint8Array(0), expiresAtMs };
      const expected = encodeRecord(recordAfterWrite(undefined, next, { actor, stamp }, { lineageFloor: 0 }));
      const place = new Uint8Array(100).fill(0xff);
      const rest = { lineageFloor: 0, tombstone: false, id: undefined, firstStamp: 0, valueBytes: 0, type: 0 as const };
      const end = writeRecordHeaderForNewKey(new DataView(place.buffer), 3, { actor, stamp, expiresAtMs, ...rest });
      assert.deepEqual(place.slice(3, end), Uint8Array.from(expected));
    }),
  );
});
