/** Compares the cells that cover a search area with a test of every position. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { coveringCells, distanceIfInsideArea } from '../src/geo/area.ts';
import {
  geohashScoreOf,
  MAX_LATITUDE,
  MAX_LONGITUDE,
  positionOfGeohashScore,
  scoreRangeOf,
} from '../src/geo/geohash.ts';

/** Values are denser towards the edges of the map, and include them. */
const degrees = (max: number): fc.Arbitrary<number> =>
  fc.tuple(fc.constantFrom(max, -max), fc.nat(100)).map(([edge, step]) => edge * (1 - (step / 100) ** 3));
const position = fc.record({ longitude: degrees(MAX_LONGITUDE), latitude: degrees(MAX_LATITUDE) });
const metres = fc.oneof(
  { weight: 20, arbitrary: fc.nat(80).map((step) => 1.25 ** step) },
  { weight: 1, arbitrary: fc.constantFrom(0, Infinity) },
);
const outline = fc.oneof(fc.record({ radiusM: metres }), fc.record({ widthM: metres, heightM: metres }));

test('every position in an area lies in exactly one of a few cells', async () => {
  const scores = (await fc.sample(position, { numRuns: 2000, seed: 1 })).map(geohashScoreOf);
  const members = scores.map((score) => ({ score, at: positionOfGeohashScore(score) }));
  const property = fc.property(fc.record({ centre: position, outline }), (area) => {
    const ranges = coveringCells(area).map(scoreRangeOf);
    assert.ok(ranges.length <= 64, `${ranges.length} cells`);
    for (const { score, at } of members) {
      if (distanceIfInsideArea(area, at) === undefined) continue;
      if (ranges.filter(([from, to]) => score >= from && score < to).length !== 1) assert.fail(JSON.stringify(at));
    }
  });
  await fc.assert(property, { numRuns: 1500, seed: 1 });
});
