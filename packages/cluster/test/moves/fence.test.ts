/**
 * Tests that fencing off lost members reports possible data loss exactly when a majority without any surviving replica
 * could have acknowledged a write.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planDcEvacuationFenceOrFailback } from '../../src/moves/dc-requests.ts';
import { replicaEditsOf } from '../../src/placement/moves.ts';
import { planReplicas } from '../../src/placement/plan.ts';
import { decodeTopology, encodeTopology } from '../../src/topology/codec.ts';
import { addMember, bootstrap, changeMember, type NewMember } from '../../src/topology/edits.ts';
import { changeReplicas } from '../../src/topology/replica-edits.ts';
import {
  MIN_FORMAT_FOR_TOPOLOGY_VOTING,
  needsUnanimousVote,
  type PartitionPlacement,
  type Topology,
} from '../../src/topology/topology.ts';

const FENCE = { action: 'fence', dc: 'lost' } as const;
const AT = { placementClass: 'main', partition: 0 };

/** Builds a single-partition topology with a replica on every member. The lost members have the lowest numeric ids. */
function ringOf(lost: number, left: number): Topology {
  const memberAt = (n: number): NewMember => {
    return { id: `n${n}`, host: `h${n}`, rack: 'r', dc: n <= lost ? 'lost' : 'left', weight: 1 };
  };
  let topology = bootstrap({
    clusterId: 'fence',
    formatNumber: MIN_FORMAT_FOR_TOPOLOGY_VOTING,
    partitionBits: 0,
    member: memberAt(1),
    classes: [{ name: 'main', replicaCount: lost + left, replicaCountByDc: [] }],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'main' }],
  });
  for (let n = 2; n <= lost + left; n += 1) {
    topology = changeMember(addMember(topology, memberAt(n)), n, { state: 'active' });
  }
  return changeReplicas(topology, replicaEditsOf(topology, planReplicas(topology)));
}

function placementOf({ classes }: Topology): PartitionPlacement {
  return classes[0]?.placements[0] as PartitionPlacement;
}

test('fencing reports possible data loss exactly when the unreachable replicas form a majority', () => {
  for (const lost of [1, 2, 3, 4]) {
    for (const left of [1, 2, 3, 4]) {
      for (let answering = 0; answering <= left; answering += 1) {
        const sound = Array.from({ length: answering }, (_, n) => lost + 1 + n);
        const { topology, atRisk, stranded } = planDcEvacuationFenceOrFailback(
          ringOf(lost, left),
          FENCE,
          new Set(sound),
          () => placementOf(ringOf(lost, left)).number,
        );
        const hasSilentMajority = 2 * (lost + left - answering) > lost + left;
        assert.deepEqual([atRisk, stranded], answering === 0 ? [0, 1] : [Number(hasSilentMajority), 0]);
        if (answering === 0) continue;
        const { replicas } = placementOf(decodeTopology(encodeTopology(topology)));
        assert.deepEqual(new Set(replicas.map(({ actor, survivor }) => survivor && actor)), new Set(sound));
      }
    }
  }
});

test('half of the replicas are enough only if one of them has followed a leader since the last step', () => {
  const ring = ringOf(2, 2);
  const { number } = placementOf(ring);
  const atRiskWith = (...reached: (number | undefined)[]): number =>
    planDcEvacuationFenceOrFailback(ring, FENCE, new Set([3, 4]), (_, actor) => reached[actor - 3]).atRisk;
  assert.deepEqual([atRiskWith(number - 1, number), atRiskWith(number - 1, number - 1), atRiskWith()], [0, 1, 1]);
});

test('fencing off a data centre reports possible data loss if a surviving replica is still rebuilding', () => {
  const ring = changeReplicas(ringOf(2, 2), [{ ...AT, kind: 'rebuilding', actor: 4 }]);
  const { topology, atRisk } = planDcEvacuationFenceOrFailback(ring, FENCE, new Set([3, 4]));
  assert.deepEqual([atRisk, placementOf(topology).replicas.length], [1, 1]);
});

test('fencing a data centre during a replica move warns of data loss if only half of the replicas survive', () => {
  const ring = changeReplicas(ringOf(2, 3), [{ ...AT, kind: 'drop', from: 5 }]);
  assert.equal(planDcEvacuationFenceOrFailback(ring, FENCE, new Set([3, 4, 5])).atRisk, 1);
});

test('fencing a data centre again warns of data loss if another replica failed before a leader was elected', () => {
  const { topology } = planDcEvacuationFenceOrFailback(ringOf(3, 3), FENCE, new Set([4, 5, 6]));
  assert.equal(planDcEvacuationFenceOrFailback(topology, FENCE, new Set([4, 5, 6])).changed, 0);
  assert.equal(planDcEvacuationFenceOrFailback(topology, FENCE, new Set([4, 5])).atRisk, 1);
  const elected = changeReplicas(topology, [{ ...AT, kind: 'elected' }]);
  assert.equal(needsUnanimousVote(placementOf(elected)), false);
  assert.equal(planDcEvacuationFenceOrFailback(elected, FENCE, new Set([4, 5])).changed, 0);
});
