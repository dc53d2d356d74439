/** Topologies survive a round trip, and malformed input is rejected. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { crc32c } from '@torc/base/crc32c';
import { writeU32 } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { SimRandom } from '@torc/sim/random';
import { decodeTopology, encodeTopology } from '../../src/topology/codec.ts';
import { addMember, bootstrap, changeMember } from '../../src/topology/edits.ts';
import { changeReplicas } from '../../src/topology/replica-edits.ts';
import type { Topology } from '../../src/topology/topology.ts';
import { withPlannedReplicas } from '../support/changes.ts';
import { randomCluster } from '../support/random-clusters.ts';

/** The document of the example in `docs/internals/formats/topology.md`. */
function example(): Topology {
  const place = { rack: 'r', dc: 'd', weight: 100 };
  const first = bootstrap({
    clusterId: 'c1',
    formatNumber: 1,
    partitionBits: 1,
    member: { id: 'n1', host: 'h1', ...place },
    classes: [{ name: 'two', replicaCount: 2, replicaCountByDc: [{ dc: 'd', replicaCount: 2 }] }],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'two' }],
  });
  const at = { placementClass: 'two' };
  const placed = changeReplicas(first, [
    { ...at, partition: 0, kind: 'add', to: 1 },
    { ...at, partition: 1, kind: 'add', to: 1 },
  ]);
  const joined = addMember(placed, { id: 'n2', host: 'h2', ...place });
  return changeReplicas(changeMember(joined, 2, { state: 'active' }), [{ ...at, partition: 1, kind: 'add', to: 2 }]);
}

function resealed(bytes: Uint8Array): Uint8Array {
  writeU32(bytes, bytes.length - 4, crc32c(bytes, 0, bytes.length - 4));
  return bytes;
}

test('a topology survives an encoding round trip, and re-encodes to the same bytes', () => {
  for (let seed = 1; seed <= 150; seed += 1) {
    const random = new SimRandom(seed);
    const drawn = randomCluster(random);
    const topology = random.chance(0.7) ? withPlannedReplicas(drawn) : drawn;
    const bytes = encodeTopology(topology);
    const back = decodeTopology(bytes);
    assert.deepEqual(back, topology, `seed ${seed}`);
    assert.deepEqual(encodeTopology(back), bytes, `seed ${seed}`);
  }
});

test('an encoded topology with any flipped bit or truncation is rejected', () => {
  const bytes = encodeTopology(example());
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    const flipped = bytes.slice();
    flipped[bit >>> 3] = (flipped[bit >>> 3] as number) ^ (1 << (bit & 7));
    assert.throws(() => decodeTopology(flipped), CodecError);
  }
  for (let length = 0; length < bytes.length; length += 1)
    assert.throws(() => decodeTopology(bytes.subarray(0, length)), CodecError);
});

test('mutated bytes with a valid checksum are rejected, or re-encode identically', () => {
  let refused = 0;
  let read = 0;
  const bytes = encodeTopology(example());
  for (let seed = 1; seed <= 20_000; seed += 1) {
    const random = new SimRandom(seed);
    const length = random.chance(0.8) ? bytes.length : random.below(bytes.length + 8);
    const changed = new Uint8Array(length);
    changed.set(bytes.subarray(0, length));
    for (let n = 1 + random.below(2); n > 0; n -= 1) changed[random.below(Math.max(1, length))] = random.below(256);
    if (length < 4) continue;
    try {
      assert.deepEqual(encodeTopology(decodeTopology(resealed(changed))), changed, `seed ${seed}`);
      read += 1;
    } catch (error) {
      assert.ok(error instanceof CodecError, `seed ${seed}: ${String(error)}`);
      refused += 1;
    }
  }
  assert.ok(refused > 5000 && read > 500, `${refused} refused, ${read} read`);
});

test('an unknown format version is rejected with an error that names it', () => {
  const later = encodeTopology(example());
  later[8] = 8;
  assert.throws(
    () => decodeTopology(resealed(later)),
    /unsupported topology version 8; this release reads versions 1 to 7/,
  );
});

test("the example in docs/internals/formats/topology.md matches the encoder's output", () => {
  const page = readFileSync(new URL('../../../../docs/internals/formats/topology.md', import.meta.url), 'utf8');
  const rows = [...page.matchAll(/^[\da-f]{4} {2}((?:[\da-f]{2} )*[\da-f]{2})(?: {2,}.*)?$/gm)];
  const bytes = rows.flatMap(([, row]) => (row ?? '').split(' ').map((pair) => Number.parseInt(pair, 16)));
  assert.deepEqual(Uint8Array.from(bytes), encodeTopology(example()));
});
