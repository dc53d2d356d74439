/** Checks the combination of levels against the requirements that each level has on a partition's replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Level, NAMED_LEVELS, strongestLevel } from '@torc/base/consistency-level';
import { quorumRequirementsOf, readNeedsLeadershipConfirmation } from '../../src/quorum/requirements.ts';

const LEVELS: readonly Level[] = [...NAMED_LEVELS, 1, 2, 3, 4];

function guaranteesOf(level: Level, dcs: string): number[] {
  const demand = quorumRequirementsOf(
    level,
    dcs.split('').map((dc, node) => ({ node, dc })),
    'a',
  );
  assert.ok(!('impossible' in demand));
  return [demand.disks, demand.leaderless?.count ?? Infinity, Number(readNeedsLeadershipConfirmation(level))];
}

test('the combination of two levels needs as many disks, leaders and confirmations as each', () => {
  for (const pair of LEVELS.flatMap((one) => LEVELS.map((other) => [one, other]))) {
    for (const dcs of ['aaaa', 'aaabb', 'aabbcc']) {
      const combined = guaranteesOf(strongestLevel(pair), dcs);
      const isCovered = (level: Level): boolean =>
        guaranteesOf(level, dcs).every((least, at) => Number(combined[at]) >= least);
      assert.ok(pair.every(isCovered), `${pair.join()} on ${dcs}`);
    }
  }
});

test('the combination is one of the levels, unless none includes the others', () => {
  const cases: Level[][] = [
    ['one'],
    ['one', 'quorum'],
    ['two', 'strict'],
    [4, 'three'],
    ['sloppy', 'quorum'],
    ['local_quorum', 'quorum'],
    ['sloppy', 'local_quorum'],
    ['strict', 3],
  ];
  assert.deepEqual(cases.map(strongestLevel), ['one', 'quorum', 'strict', 4, 'quorum', 'quorum', 'strict', 'all']);
});
