import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodecError } from '@torc/base/errors';
import { decodeRecord, encodedRecordBytes, encodeRecord } from '@torc/base/record/codec';
import { recordAfterWrite } from '@torc/base/record/write';
import type { TorcRecord } from '@torc/base/record/record';
import {
  vectorLengthAfterBlindWrite,
  recordSizeAfterBlindWrite,
  readHighestVersionVectorStamp,
  siblingCount,
  winningSiblingExpiresAtMs,
  winningSiblingIsLive,
  winningSiblingIsTombstone,
  winningSiblingStamp,
  winningSiblingValueOffset,
  winningSiblingValueLength,
  encodeBlindWrite,
  writeExpiredRecordAsTombstone,
} from '@torc/base/record/encoded-record';
import { liveSiblings } from '@torc/base/record/visibility';
import * as fc from 'fast-check';
import { anyRecord } from './arbitrary.ts';

const RUNS = { numRuns: 2000 };

test('a record round-trips through its encoding, and equal records have equal bytes', async () => {
  await fc.assert(
    fc.property(anyRecord, (record) => {
      const bytes = encodeRecord(record);
      assert.equal(bytes.length, encodedRecordBytes(record));
      const decoded = decodeRecord(bytes);
      assert.deepEqual(decoded, record);
      assert.deepEqual(encodeRecord(decoded), bytes);
    }),
    RUNS,
  );
});

test('decoding a truncated, extended or bit-flipped record never accepts a non-canonical encoding', async () => {
  await fc.assert(
    fc.property(anyRecord, fc.nat(), (record, pick) => {
      const bytes = encodeRecord(record);
      const flipped = bytes.slice();
      const bit = pick % (bytes.length * 8);
      flipped[bit >> 3] = (flipped[bit >> 3] as number) ^ (1 << (bit & 7));
      for (const damaged of [bytes.subarray(0, pick % bytes.length), Uint8Array.of(...bytes, 0), flipped]) {
        try {
          assert.deepEqual(encodeRecord(decodeRecord(damaged)), Uint8Array.from(damaged));
        } catch (error) {
          if (!(error instanceof CodecError)) throw error;
        }
      }
    }),
    RUNS,
  );
});

test('decoding arbitrary bytes returns a record or throws a CodecError', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      try {
        decodeRecord(bytes);
      } catch (error) {
        if (!(error instanceof CodecError)) throw error;
      }
    }),
    RUNS,
  );
});

test("the winning version's fields read from the encoded bytes match the decoded record", async () => {
  await fc.assert(
    fc.property(
      anyRecord,
      fc.integer({ min: 0, max: 8 }),
      fc.integer({ min: 990, max: 1100 }),
      (record, shift, now) => {
        const bytes = new Uint8Array(encodedRecordBytes(record) + shift);
        bytes.set(encodeRecord(record), shift);
        const winner = record.siblings[0];
        assert.ok(winner);
        assert.equal(winningSiblingStamp(bytes, shift), winner.dot.stamp);
        assert.equal(winningSiblingIsTombstone(bytes, shift), winner.tombstone === true);
        assert.equal(winningSiblingIsLive(bytes, shift, now), liveSiblings(record, 'latest', now).length === 1);
        assert.equal(winningSiblingExpiresAtMs(bytes, shift), winner.expiresAtMs ?? 0);
        assert.equal(siblingCount(bytes, shift), record.siblings.length);
        const at = winningSiblingValueOffset(bytes, shift);
        assert.deepEqual(bytes.slice(at, at + winningSiblingValueLength(bytes, shift)), winner.value);
        assert.equal(readHighestVersionVectorStamp(bytes, shift), Math.max(...record.vector.map(({ upto }) => upto)));
      },
    ),
    RUNS,
  );
});

test('a blind write encoded directly gives the same bytes as recordAfterWrite and encodeRecord', async () => {
  const anyOld = fc.option(anyRecord, { nil: undefined });
  await fc.assert(
    fc.property(
      anyOld,
      fc.integer({ min: 1, max: 4 }),
      fc.nat(40),
      fc.boolean(),
      fc.nat(5),
      (old, actor, floor, dead, size) => {
        const stamp = 50;
        const value = dead ? new Uint8Array(0) : new Uint8Array(size).fill(9);
        const version = {
          value,
          ...(dead ? { tombstone: true as const } : {}),
          ...(size === 3 ? { expiresAtMs: 777 } : {}),
          ...(floor % 3 === 0 ? { id: new Uint8Array(1 + size).fill(floor) } : {}),
          ...(floor % 4 === 0 ? { firstStamp: 45 + size } : {}),
        };
        const expected = encodeRecord(recordAfterWrite(old, version, { actor, stamp }, { lineageFloor: floor }));
        assert.deepEqual(blindWrite(old, actor, stamp, floor, version), expected);
      },
    ),
    RUNS,
  );
});

function blindWrite(
  old: TorcRecord | undefined,
  actor: number,
  stamp: number,
  lineageFloor: number,
  version: { value: Uint8Array; tombstone?: true; expiresAtMs?: number; id?: Uint8Array; firstStamp?: number },
): Uint8Array {
  const oldBytes = old === undefined ? new Uint8Array(0) : encodeRecord(old);
  const oldAt = old === undefined ? -1 : 0;
  const intervals = vectorLengthAfterBlindWrite(oldBytes, oldAt, actor, lineageFloor);
  const blind = {
    actor,
    stamp,
    lineageFloor,
    tombstone: version.tombstone === true,
    expiresAtMs: version.expiresAtMs ?? 0,
    id: version.id,
    firstStamp: version.firstStamp ?? 0,
    valueBytes: version.value.length,
    type: 0 as const,
  };
  const into = new Uint8Array(recordSizeAfterBlindWrite(intervals, blind));
  const valueAt = encodeBlindWrite(into, 0, oldBytes, oldAt, blind);
  into.set(version.value, valueAt);
  return into;
}

test('a blind write skips the fast path if it would grow the version vector past the pruning threshold', () => {
  const vector = Array.from({ length: 50 }, (_, i) => ({ actor: i + 10, since: 1, upto: 1 }));
  const record = { vector, siblings: [{ dot: { actor: 10, stamp: 1 }, value: new Uint8Array(1) }] };
  assert.equal(vectorLengthAfterBlindWrite(encodeRecord(record), 0, 1, 0), -1);
  assert.equal(vectorLengthAfterBlindWrite(encodeRecord(record), 0, 10, 0), 50);
});

test('rewriting an expired record as a tombstone gives the same bytes as encoding that tombstone from scratch', async () => {
  await fc.assert(
    fc.property(anyRecord, ({ vector, siblings }) => {
      const { expiresAtMs: _, ...version } = siblings[0] ?? assert.fail();
      const old = encodeRecord({ vector, siblings: siblings.slice(0, 1) }).slice();
      const written = new Uint8Array(winningSiblingValueOffset(old, 0));
      writeExpiredRecordAsTombstone(written, 0, old, 0);
      const tombstone = { ...version, tombstone: true, value: new Uint8Array(0) } as const;
      assert.deepEqual(written, encodeRecord({ vector, siblings: [tombstone] }).slice());
    }),
    RUNS,
  );
});
