/** A model of patches on decoded records, which shares no code with the product's. */
import { ByteWriter } from '@torc/base/byte-writer';
import { writeU16, writeU32, writeU53 } from '@torc/base/bytes';
import type { Sibling, TorcRecord } from '@torc/base/record/record';
import { COLLECTION_PAGE_VALUE_TYPE, type ValueType } from '@torc/base/record/value-type';
import type { SimRandom } from '@torc/sim/random';

export interface RecordPatchWithExpectedResult {
  readonly patch: Uint8Array;
  readonly result: TorcRecord;
}

const ACTOR = 5;

export function seededRandomBytes(random: SimRandom, length: number): Uint8Array {
  return Uint8Array.from({ length }, () => random.below(256));
}

/** Returns a page, or a head that other actors and an earlier start of its own actor have written, too. */
export function makeCollectionRecord(type: Exclude<ValueType, 0>, stamp: number, value: Uint8Array): TorcRecord {
  const dot = { actor: ACTOR, stamp };
  const own = { actor: ACTOR, since: stamp, upto: stamp };
  if (type === COLLECTION_PAGE_VALUE_TYPE) return { vector: [own], siblings: [{ dot, type, value }] };
  const earlier = (actor: number): typeof own => ({ actor, since: 1, upto: 2 });
  return {
    vector: [earlier(ACTOR - 1), earlier(ACTOR), own, earlier(ACTOR + 1)],
    siblings: [{ dot, type, value, firstStamp: stamp - 1, expiresAtMs: 4e12 }],
  };
}

/** Draws up to four splices for a record of `makeCollectionRecord`. `stamp` must be above the record's. */
export function randomRecordPatch(random: SimRandom, base: TorcRecord, stamp: number): RecordPatchWithExpectedResult {
  const old = base.siblings[0] as Sibling;
  const isPage = old.type === COLLECTION_PAGE_VALUE_TYPE;
  const writer = new ByteWriter(256, 28);
  writeU32(writer.bytes, 0, ACTOR);
  writeU53(writer.bytes, 4, old.dot.stamp);
  writeU53(writer.bytes, 12, stamp);
  writeU53(writer.bytes, 20, isPage ? 0 : stamp - 1);
  const value = [...old.value];
  for (let left = random.below(5); left > 0; left -= 1) {
    const offset = random.below(value.length + 1);
    const removedBytes = random.below(Math.min(value.length - offset, 60) + 1);
    const inserted = seededRandomBytes(random, random.chance(0.3) ? removedBytes : random.below(60));
    const at = writer.grow(6);
    for (const [n, field] of [offset, removedBytes, inserted.length].entries())
      writeU16(writer.bytes, at + 2 * n, field);
    writer.raw(inserted);
    value.splice(offset, removedBytes, ...inserted);
  }
  const vector = base.vector.map((interval) =>
    interval.upto === old.dot.stamp ? { ...interval, since: isPage ? stamp : interval.since, upto: stamp } : interval,
  );
  const order = isPage ? {} : { firstStamp: stamp - 1 };
  const version = { ...old, ...order, dot: { actor: ACTOR, stamp }, value: Uint8Array.from(value) };
  return { patch: writer.written.slice(), result: { vector, siblings: [version] } };
}
