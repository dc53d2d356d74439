/**
 * Tests leader balancing: leaders move when that evens out the load, then stop moving, and return when the load is even
 * or gone.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '@torc/base/distributions/random';
import * as fc from 'fast-check';
import {
  type PartitionLoad,
  nodeLoadsOf,
  NO_LEADER_OVERRIDES,
  BALANCING_THRESHOLDS,
  spreadLeaders,
} from '../../src/balancing/spread-leaders.ts';

const THREE = [1, 2, 3];

/** Builds partitions with the given loads. By default, the preferred leader of partition p is node (p mod 3) + 1. */
function heated(heats: readonly number[], nodes: readonly number[] = THREE): PartitionLoad[] {
  return heats.map((heat, partition) => ({
    partition,
    heat,
    candidates: [0, 1, 2].map((rank) => nodes[(partition + rank) % nodes.length] as number),
  }));
}

const ALL_AT_ONE = [3000, 0, 0, 3000, 0, 0, 3000];

test('the leaders of three hot partitions on one node are spread out, and return when load is even or low', () => {
  const steering = spreadLeaders(THREE, heated(ALL_AT_ONE), NO_LEADER_OVERRIDES);
  assert.deepEqual([...nodeLoadsOf(THREE, heated(ALL_AT_ONE), steering).values()], [3000, 3000, 3000]);
  assert.equal(spreadLeaders(THREE, heated([3000, 4500, 4500, 3000, 4500, 4500, 3000]), steering).size, 0);
  assert.equal(spreadLeaders(THREE, heated(ALL_AT_ONE.map((heat) => heat / 30)), steering).size, 0);
  assert.equal(spreadLeaders([], [], steering).size, 0);
});

test('a moderate load moves no leaders, but leaders that were moved under high load stay where they are', () => {
  const warm = heated(ALL_AT_ONE.map((heat) => heat / 12));
  assert.equal(spreadLeaders(THREE, warm, NO_LEADER_OVERRIDES).size, 0);
  const steering = spreadLeaders(THREE, heated(ALL_AT_ONE), NO_LEADER_OVERRIDES);
  assert.deepEqual(spreadLeaders(THREE, warm, steering), steering);
});

test("a partition too hot for any node keeps its leader, and that node's other partitions get new leaders", () => {
  const steering = spreadLeaders(THREE, heated([20_000, 1000, 1000, 1000, 1000, 1000, 1000]), NO_LEADER_OVERRIDES);
  assert.deepEqual(new Set(steering.keys()), new Set([3, 6]));
});

test("load balancing cancels a leader's assignment to a node that is no longer eligible to lead", () => {
  const steering = spreadLeaders(THREE, heated(ALL_AT_ONE), NO_LEADER_OVERRIDES);
  const without = heated(ALL_AT_ONE).map((one) => ({ ...one, candidates: one.candidates.filter((node) => node < 3) }));
  assert.deepEqual([...spreadLeaders([1, 2], without, steering).values()], [2]);
});

test('random noise on an even load moves no leaders', () => {
  const random = seededRandom(1);
  for (let round = 0; round < 100; round += 1) {
    const heats = Array.from({ length: 256 }, () => 50 + 100 * random());
    assert.equal(spreadLeaders(THREE, heated(heats), NO_LEADER_OVERRIDES).size, 0);
  }
});

test('under a steady load, the maximum node load never rises and the leaders stop moving', async () => {
  const heats = fc.array(fc.oneof(fc.nat(300), fc.nat(20_000)), { minLength: 1, maxLength: 200, size: 'max' });
  const holds = (count: number, all: readonly number[]): void => {
    const nodes = Array.from({ length: count }, (_, at) => at + 1);
    const partitions = heated(all, nodes);
    let steering = NO_LEADER_OVERRIDES;
    for (let round = 0; round < 10; round += 1) {
      const next = spreadLeaders(nodes, partitions, steering);
      const [before, after] = [steering, next].map((one) => Math.max(...nodeLoadsOf(nodes, partitions, one).values()));
      assert.ok((after ?? 0) <= (before ?? 0) && next.size <= BALANCING_THRESHOLDS.partitions);
      for (const [partition, node] of next) assert.ok((partitions[partition]?.candidates.indexOf(node) ?? 0) > 0);
      steering = next;
    }
    assert.deepEqual(spreadLeaders(nodes, partitions, steering), steering);
  };
  await fc.assert(fc.property(fc.integer({ min: 3, max: 9 }), heats, holds), { seed: 1, numRuns: 200 });
});
