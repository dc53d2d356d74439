/**
 * Checks the guarantees of `docs/using/consistency.md` that follow from quorum sizes, by enumerating all sets of
 * replicas.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  type VotingReplica,
  type QuorumRequirements,
  quorumRequirementsOf,
  isQuorumMet,
} from '../../src/quorum/requirements.ts';
import { type Level, NAMED_LEVELS } from '@torc/base/consistency-level';

const placements = fc
  .array(fc.constantFrom('a', 'b', 'c'), { maxLength: 6 })
  .map((dcs) => ['a', ...dcs].map((dc, node): VotingReplica => ({ node, dc })));

function forAll(check: (replicas: readonly VotingReplica[]) => void): Promise<void> {
  return fc.assert(fc.property(placements, check), { seed: 1, numRuns: 60 });
}

function possible(level: Level, replicas: readonly VotingReplica[]): QuorumRequirements {
  const demand = quorumRequirementsOf(level, replicas, 'a');
  assert.ok(!('impossible' in demand), `${level} is possible`);
  return demand;
}

/**
 * Returns every set of replicas that is sufficient to answer a command at this level while the partition has a leader.
 */
function answering(level: Level, replicas: readonly VotingReplica[]): number[][] {
  const { beyond, leaderless } = possible(level, replicas);
  const nodes = replicas.map(({ node }) => node);
  const sets = Array.from({ length: 2 ** nodes.length }, (_, bits) => nodes.filter((node) => bits & (1 << node)));
  if (leaderless?.isFallback === false) return sets.filter((set) => isQuorumMet(leaderless, set));
  return sets.filter((set) => 2 * set.length > nodes.length && beyond.every((quorum) => isQuorumMet(quorum, set)));
}

test('a numeric consistency level needs that many replicas but at least a majority, and ALL needs all of them', async () => {
  await forAll((replicas) => {
    for (let count = 2; count <= replicas.length; count += 1) {
      const min = Math.min(...answering(count, replicas).map(({ length }) => length));
      assert.equal(min, Math.max(count, Math.floor(replicas.length / 2) + 1));
      assert.equal(possible(count, replicas).disks, min);
    }
    assert.deepEqual(answering('all', replicas), [replicas.map(({ node }) => node)]);
  });
});

test('a local_quorum read overlaps every each_quorum write and same-data-centre local_quorum write', async () => {
  await forAll((replicas) => {
    const writes = [...answering('each_quorum', replicas), ...answering('local_quorum', replicas)];
    for (const read of answering('local_quorum', replicas)) {
      for (const write of writes) assert.ok(read.some((node) => write.includes(node)));
    }
  });
});

test('only the levels `one` and `sloppy` allow a sloppy quorum', async () => {
  await forAll((replicas) => {
    const sloppy = NAMED_LEVELS.filter((level) => {
      const demand = quorumRequirementsOf(level, replicas, 'a');
      return 'leaderless' in demand && demand.leaderless?.isSloppy === true;
    });
    assert.deepEqual(sloppy, ['one', 'sloppy']);
  });
});

test('a level that the replicas cannot satisfy is reported with the reason', () => {
  const two = [1, 2].map((node) => ({ node, dc: 'a' }));
  assert.deepEqual(quorumRequirementsOf('three', two, 'a'), {
    impossible: 'three requires 3 replicas, but the partition has 2',
  });
  assert.deepEqual(quorumRequirementsOf('local_one', two, 'b'), {
    impossible: 'local_one: the partition has no replica in data centre b',
  });
});
