/** Tests that a patch yields exactly the record that would have been written whole, and applies only to its base. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { seededRandomBytes, randomRecordPatch, makeCollectionRecord } from '@torc/testkit/patches';
import { dataViewOf } from '../../src/bytes.ts';
import { encodeRecord } from '../../src/record/codec.ts';
import { MAX_PATCHED_RECORD_BYTES, RecordPatchView } from '../../src/record/patch.ts';
import type { Sibling, TorcRecord } from '../../src/record/record.ts';
import { isSingleSiblingRecord } from '../../src/record/encoded-record.ts';
import { HASH, COLLECTION_PAGE_VALUE_TYPE } from '../../src/record/value-type.ts';

const STAMP = 2 ** 47 - 10;
const GUARD_BYTES = 19;

/** Returns the patched record, and asserts that nothing outside its room was written. */
function patched(base: TorcRecord, encoded: Uint8Array): Uint8Array | undefined {
  const record = encodeRecord(base).slice();
  const patch = new RecordPatchView().pointAt(encoded, 0, encoded.length);
  if (!patch.fits(dataViewOf(record), 0, record.length)) return undefined;
  const room = new Uint8Array(patch.peakBytes + 2 * GUARD_BYTES).fill(0xee);
  room.set(record, GUARD_BYTES);
  patch.applyTo(room, dataViewOf(room), GUARD_BYTES);
  assert.ok([...room.subarray(0, GUARD_BYTES), ...room.subarray(-GUARD_BYTES)].every((byte) => byte === 0xee));
  return room.slice(GUARD_BYTES, GUARD_BYTES + patch.sizeBytes);
}

function drawBase(random: SimRandom): TorcRecord {
  return makeCollectionRecord(
    random.pick([HASH, COLLECTION_PAGE_VALUE_TYPE] as const),
    STAMP,
    seededRandomBytes(random, random.below(300)),
  );
}

test('applying a chain of patches gives the same bytes as encoding each resulting record', () => {
  const random = new SimRandom(1);
  for (let chain = 0; chain < 40; chain += 1) {
    let record = drawBase(random);
    for (let step = 1; step <= 20; step += 1) {
      const { patch, result } = randomRecordPatch(random, record, STAMP + step);
      assert.deepEqual(patched(record, patch), encodeRecord(result).slice());
      record = result;
    }
  }
});

test('a delta to a collection record is rejected unless it is applied to the version it was computed from', () => {
  const random = new SimRandom(2);
  const base = makeCollectionRecord(HASH, STAMP, seededRandomBytes(random, 100));
  const { patch, result } = randomRecordPatch(random, base, STAMP + 5);
  const winner = base.siblings[0] as Sibling;
  const { type: _, ...string } = winner;
  const ofOtherActor = { actor: 9, since: STAMP, upto: STAMP };
  const others: TorcRecord[] = [
    result,
    makeCollectionRecord(HASH, STAMP + 1, winner.value),
    makeCollectionRecord(COLLECTION_PAGE_VALUE_TYPE, STAMP, winner.value),
    { vector: [...base.vector, ofOtherActor], siblings: [{ ...winner, dot: { actor: 9, stamp: STAMP } }] },
    { ...base, siblings: [string] },
    { ...base, siblings: [{ dot: winner.dot, firstStamp: 7, tombstone: true, value: new Uint8Array(0) }] },
    { ...base, siblings: [winner, { dot: { actor: 4, stamp: 2 }, value: new Uint8Array(0) }] },
    makeCollectionRecord(HASH, STAMP, new Uint8Array(MAX_PATCHED_RECORD_BYTES)),
  ];
  assert.notEqual(patched(base, patch), undefined);
  for (const [at, other] of others.entries()) assert.equal(patched(other, patch), undefined, `record ${at}`);
});

test('applying a corrupt patch never produces a malformed record', () => {
  const random = new SimRandom(3);
  let refused = 0;
  for (let round = 0; round < 1500; round += 1) {
    const base = drawBase(random);
    const { patch } = randomRecordPatch(random, base, STAMP + 1);
    patch[random.below(Math.min(patch.length, 34))] = random.below(256);
    const result = patched(base, random.chance(0.2) ? patch.slice(0, random.below(patch.length)) : patch);
    if (result === undefined) refused += 1;
    else assert.ok(isSingleSiblingRecord(result, 0, result.length));
  }
  assert.ok(refused > 300 && refused < 1400, `${refused} were refused`);
});
