/**
 * Tests how many replicas a membership change moves. Small clusters are compared with the exact minimum, and large ones
 * with a lower bound.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { replicaEditsOf } from '../../src/placement/moves.ts';
import { planReplicas, type PlacementClassPlan, type Plan } from '../../src/placement/plan.ts';
import { addMember, changeMember, doublePartitions, removeMember } from '../../src/topology/edits.ts';
import type { PlacementClassWithReplicas, Topology } from '../../src/topology/topology.ts';
import { applyPlan, movedReplicas, applyRandomChange, CHANGE_TYPES, withPlannedReplicas } from '../support/changes.ts';
import { fewestMoves } from '../support/fewest-moves.ts';
import { eligibleMembersOf, planErrors } from '../support/plan-checker.ts';
import {
  clusterOf,
  classWithReplicas,
  randomPlacementClass,
  randomCluster,
  randomMembers,
  member,
} from '../support/random-clusters.ts';

/** `TORC_ROUNDS` multiplies the number of test cases. */
const PLANS = 600 * Number(process.env['TORC_ROUNDS'] ?? 1);

test('a membership change in a small cluster moves at most 10 % (or one) more replicas than the optimum', () => {
  const seen = new Set<string>();
  let moves = 0;
  let fewest = 0;
  for (let seed = 1; seed <= PLANS / 40; seed += 1) {
    const random = new SimRandom(seed);
    const members = randomMembers(random, 1 + random.below(12));
    let topology = withPlannedReplicas(clusterOf(members, random.below(6), randomPlacementClass(random, members)));
    for (let step = 0; step < 3; step += 1) {
      const change = random.pick(CHANGE_TYPES);
      const next = applyRandomChange(random, topology, change);
      const plan = planReplicas(next);
      assert.deepEqual(planErrors(next, plan), [], `seed ${seed}, ${change}`);
      const mine = movedReplicas(next, plan);
      const best = fewestMoves(
        next,
        next.classes[0] as PlacementClassWithReplicas,
        plan.classes[0] as PlacementClassPlan,
      );
      assert.ok(mine >= best, `seed ${seed}, ${change}: ${mine} moves are fewer than can be, ${best}`);
      assert.ok(
        mine <= Math.max(1.1 * best, best + 1),
        `seed ${seed}, ${change}: ${mine} moves where ${best} are enough`,
      );
      moves += mine;
      fewest += best;
      seen.add(change);
      topology = applyPlan(next, plan);
    }
  }
  assert.deepEqual([...seen].sort(), [...CHANGE_TYPES].sort());
  assert.ok(moves <= 1.01 * fewest, `${moves} moves in all where ${fewest} are enough`);
});

test('the test oracle for the minimum number of replica moves detects a plan with unnecessary moves', () => {
  const members = ['a', 'b', 'c', 'd'].map((id, node) => member(id, node + 1));
  const topology = withPlannedReplicas(clusterOf(members, 3, classWithReplicas(2)));
  const [planOf] = planReplicas(topology).classes;
  assert.equal(
    fewestMoves(topology, topology.classes[0] as PlacementClassWithReplicas, planOf as PlacementClassPlan),
    0,
  );
  // Shift all replicas by one partition: the plan is equally good, but nearly everything moves.
  const { replicas, width } = planOf as PlacementClassPlan;
  const rotated: PlacementClassPlan = {
    ...(planOf as PlacementClassPlan),
    replicas: replicas.map((_, at) => replicas.at(at - width) as number),
  };
  assert.ok(movedReplicas(topology, { classes: [rotated], violations: [] }) > 4);
});

/**
 * A lower bound on the moves of any plan: the total number of replicas that nodes lack to reach their rounded-down
 * shares.
 */
function unavoidable(topology: Topology, plan: Plan): number {
  const [placed] = topology.classes;
  const held = new Map<number, number>();
  for (const { replicas } of placed?.placements ?? [])
    for (const { actor } of replicas) held.set(actor, (held.get(actor) ?? 0) + 1);
  let sum = 0;
  for (const [actor, share] of plan.classes[0]?.shares ?? [])
    sum += Math.max(0, Math.floor(share + 1e-9) - (held.get(actor) ?? 0));
  const gone = [...held].filter(([actor]) => !eligibleMembersOf(topology).some((one) => one.actor === actor));
  return Math.max(
    sum,
    gone.reduce((total, [, count]) => total + count, 0),
  );
}

test('adding, removing or reweighting a node moves at most 1.1 times the minimum, at any size', () => {
  for (const [seed, nodes] of [4, 10, 30, 100, 300, 1000].entries()) {
    const random = new SimRandom(seed);
    const members = Array.from({ length: nodes }, (_, node) =>
      member(`n${node}`, node + 1, { rack: `rack-${node % 7}`, weight: 100 + random.below(100) }),
    );
    const topology = withPlannedReplicas(clusterOf(members, 12, classWithReplicas(3)));
    const joined = addMember(topology, { ...member('new', 0), rack: 'rack-0' });
    const one = random.pick(members).actor;
    for (const next of [
      changeMember(joined, nodes + 1, { state: 'active' }),
      changeMember(topology, one, { state: 'leaving' }),
      changeMember(topology, one, { weight: 400 }),
    ]) {
      const plan = planReplicas(next);
      const moves = movedReplicas(next, plan);
      const min = unavoidable(next, plan);
      assert.ok(moves <= 1.1 * min, `${nodes} nodes: ${moves} moves where ${min} are unavoidable`);
    }
  }
});

test('replanning after a plan has been applied produces no edits', () => {
  for (let seed = 1; seed <= 100; seed += 1) {
    const topology = withPlannedReplicas(randomCluster(new SimRandom(seed)));
    assert.deepEqual(replicaEditsOf(topology, planReplicas(topology)), [], `seed ${seed}`);
  }
});

test('doubling the partition count of a balanced ten-node cluster moves at most ten replicas', () => {
  const members = Array.from({ length: 10 }, (_, node) => member(`n${node}`, node + 1));
  const doubled = doublePartitions(withPlannedReplicas(clusterOf(members, 8, classWithReplicas(3))));
  assert.ok(movedReplicas(doubled, planReplicas(doubled)) <= members.length);
});

test('a replacement member takes over exactly the replicas of the old one, which can then be removed', () => {
  const members = Array.from({ length: 6 }, (_, node) => member(`n${node}`, node + 1));
  const topology = withPlannedReplicas(clusterOf(members, 6, classWithReplicas(3)));
  const held = topology.classes[0]?.placements.filter(({ replicas }) =>
    replicas.some(({ actor }) => actor === 3),
  ).length;
  const joined = addMember(changeMember(topology, 3, { state: 'leaving' }), { ...member('n6', 0), host: 'host-n2' });
  const next = changeMember(joined, 7, { state: 'active' });
  const moves = replicaEditsOf(next, planReplicas(next)).filter((edit) => edit.kind !== 'order');
  assert.equal(moves.length, held);
  assert.ok(moves.every((edit) => edit.kind === 'switch' && edit.from === 3 && edit.to === 7));
  assert.ok(!removeMember(withPlannedReplicas(next), 3).members.some(({ actor }) => actor === 3));
});
