/**
 * Tests plans with the goal `few-partners`, which limits the number of nodes with which each node shares partitions.
 * These plans keep all other placement guarantees, except that of few moves.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { replicaEditsOf } from '../../src/placement/moves.ts';
import { type PlacementClassPlan, planReplicas } from '../../src/placement/plan.ts';
import type { Topology } from '../../src/topology/topology.ts';
import { applyPlan, applyRandomChange, CHANGE_TYPES, movedReplicas, withPlannedReplicas } from '../support/changes.ts';
import { planErrors } from '../support/plan-checker.ts';
import {
  clusterOf,
  classWithReplicas,
  randomPlacementClass,
  randomMembers,
  member,
} from '../support/random-clusters.ts';

/** `TORC_ROUNDS` multiplies the number of test cases. */
const CLUSTERS = 60 * Number(process.env['TORC_ROUNDS'] ?? 1);

function drawRing(random: SimRandom, nodes: number): Topology {
  const members = randomMembers(random, nodes);
  return withPlannedReplicas(
    clusterOf(members, random.pick([0, 1, 4, 6, 7, 7, 8, 8]), randomPlacementClass(random, members)),
  );
}

function evenRing(nodes: number, racks: number, partitionBits: number): Topology {
  const members = Array.from({ length: nodes }, (_, n) => member(`n${n}`, n + 1, { rack: `rack-${n % racks}` }));
  return withPlannedReplicas(clusterOf(members, partitionBits, classWithReplicas(3)));
}

function regrouped(topology: Topology): Topology {
  return applyPlan(topology, planReplicas(topology, 'few-partners'));
}

/** For each node, the number of its replicas and the number of nodes with which it shares a partition. */
function nodesOf(topology: Topology): readonly { readonly replicas: number; readonly partners: number }[] {
  const rows = topology.classes[0]?.placements.map(({ replicas }) => replicas.map(({ actor }) => actor)) ?? [];
  return [...new Set(rows.flat())].map((actor) => {
    const own = rows.filter((row) => row.includes(actor));
    return { replicas: own.length, partners: new Set(own.flat()).size - 1 };
  });
}

test('copyset plans satisfy the failure-domain and balance constraints, and replanning moves nothing', () => {
  let regroupings = 0;
  for (let seed = 1; seed <= CLUSTERS; seed += 1) {
    const random = new SimRandom(seed);
    const topology = applyRandomChange(random, drawRing(random, 10 + random.below(40)), random.pick(CHANGE_TYPES));
    const plan = planReplicas(topology, 'few-partners');
    assert.deepEqual(planErrors(topology, plan), [], `seed ${seed}`);
    const next = applyPlan(topology, plan);
    assert.deepEqual(replicaEditsOf(next, planReplicas(next, 'few-partners')), [], `seed ${seed}`);
    assert.deepEqual(replicaEditsOf(next, planReplicas(next)), [], `seed ${seed}`);
    if (movedReplicas(topology, plan) > movedReplicas(topology, planReplicas(topology))) regroupings += 1;
  }
  assert.ok(regroupings > CLUSTERS / 4, `only ${regroupings} rings were regrouped`);
});

test('with copysets, equal weights and three replicas, a node shares partitions with at most eight others', () => {
  const shapes = [
    [10, 1, 8],
    [14, 7, 8],
    [30, 3, 9],
    [31, 1, 9],
    [100, 5, 11],
    [200, 1, 11],
  ] as const;
  for (const [nodes, racks, partitionBits] of shapes) {
    const founded = evenRing(nodes, racks, partitionBits);
    assert.ok(nodesOf(founded).some(({ partners }) => partners > 8));
    for (const { partners } of nodesOf(regrouped(founded)))
      assert.ok(partners <= 8, `${nodes} nodes in ${racks} racks: ${partners} partners`);
  }
});

test('with copysets and any weights, the number of nodes that a node shares partitions with is bounded', () => {
  for (let seed = 1; seed <= CLUSTERS; seed += 1) {
    const random = new SimRandom(seed);
    const members = randomMembers(random, 20 + random.below(40));
    const topology = regrouped(clusterOf(members, 8, randomPlacementClass(random, members)));
    const others = (topology.classes[0]?.placements[0]?.replicas.length ?? 0) - 1;
    const nodes = nodesOf(topology);
    const shortest = Math.max(1, Math.floor(Math.min(...nodes.map(({ replicas }) => replicas)) / 2));
    for (const { replicas, partners } of nodes) {
      const overlapped = 1 + Math.ceil((Math.ceil(replicas / 2) - 1) / shortest);
      assert.ok(partners <= Math.max(8, 2 * others * Math.max(2, overlapped)), `seed ${seed}: ${partners} partners`);
    }
  }
});

test('a ring of up to nine nodes gets the same placement plan with and without copysets', () => {
  for (let seed = 1; seed <= CLUSTERS; seed += 1) {
    const random = new SimRandom(seed);
    const topology = drawRing(random, 1 + random.below(9));
    assert.deepEqual(planReplicas(topology, 'few-partners'), planReplicas(topology), `seed ${seed}`);
  }
});

test("with copysets, a member change moves about one node's replicas, and a later rebalance at most 1/3 of all", () => {
  for (const change of ['add', 'remove', 'replace'] as const) {
    const topology = applyRandomChange(new SimRandom(1), regrouped(evenRing(30, 1, 9)), change);
    const plan = planReplicas(topology);
    const [share = 0] = (plan.classes[0] as PlacementClassPlan).shares.values();
    assert.ok(movedReplicas(topology, plan) <= 1.1 * share, change);
    const next = applyPlan(topology, plan);
    assert.ok(movedReplicas(next, planReplicas(next, 'few-partners')) <= (3 * 2 ** 9) / 3, change);
  }
});

test('the copysets do not depend on the order of the members', () => {
  const topology = evenRing(20, 3, 8);
  const reversed = { ...topology, members: topology.members.toReversed() };
  assert.deepEqual(planReplicas(reversed, 'few-partners'), planReplicas(topology, 'few-partners'));
});
