/** Tests `runSeed` and the totals: the determinism check, the minimum activity of a seed, and merging. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterRunResult } from '../../src/cluster/cluster-run.ts';
import { generatePlan } from '../../src/cluster/plan-generator.ts';
import { MultiSeedRunTotals, type MultiSeedRunTotalsJson } from '../../src/cluster/run-totals.ts';
import { insufficientActivityWarnings, runSeed } from '../../src/cluster/seed-run.ts';

const ENOUGH: ClusterRunResult = {
  violations: [],
  nodes: 3,
  dcs: 1,
  partitions: 8,
  operations: { writes: 1000, reads: 1000, applied: 2000, rejected: 0, unknown: 0, silent: 0 },
  contended: ['0/a', '1/a'],
  registers: { legal: 12, illegal: 0, undecided: 0 },
  collections: {},
  faults: new Map([['kill', 10]]),
  reached: new Map([
    ['memtable-flushed', 1],
    ['compacted-a-tier', 1],
  ]),
  virtualMs: 3_600_000,
  hash: 'one',
};

test('a simulation warns if it had too few nodes, operations, faults or compactions to be a useful test', () => {
  assert.deepEqual(insufficientActivityWarnings(ENOUGH), []);
  const lacking: readonly [Partial<ClusterRunResult>, RegExp][] = [
    [{ nodes: 2 }, /2 nodes/],
    [{ partitions: 4 }, /4 partitions/],
    [{ operations: { ...ENOUGH.operations, reads: 999 } }, /1999 operations/],
    [{ contended: ['0/a'] }, /siblings/],
    [{ contended: ['1/a'] }, /latest/],
    [{ faults: new Map([['kill', 9]]) }, /9 faults/],
    [{ reached: new Map([['memtable-flushed', 1]]) }, /compactions/],
    [{ reached: new Map([['compacted-a-tier', 1]]) }, /flushes/],
  ];
  for (const [change, what] of lacking) {
    const lacks = insufficientActivityWarnings({ ...ENOUGH, ...change });
    assert.equal(lacks.length, 1, lacks.join());
    assert.match(lacks[0] as string, what);
  }
});

test('every fifth seed is run twice, and differing trace hashes are reported as nondeterminism', async () => {
  for (const seed of [4, 5]) {
    let runs = 0;
    const run = (): Promise<ClusterRunResult> => Promise.resolve({ ...ENOUGH, hash: `hash ${(runs += 1)}` });
    const result = await runSeed(generatePlan({ seed }), { run });
    assert.equal(runs, seed === 5 ? 2 : 1);
    assert.equal(result.violations.length, seed === 5 ? 1 : 0);
    if (seed === 5) assert.match(result.violations[0] as string, /two runs.*hash 1, then hash 2/);
  }
});

test('an exception in a run is reported as a violation of its seed, and is not rethrown', async () => {
  const run = (): Promise<never> => Promise.reject(new TypeError('of nothing'));
  const { seed, violations, lacks } = await runSeed(generatePlan({ seed: 7 }), { run });
  assert.equal(seed, 7);
  assert.match(violations.join(), /the run crashed: TypeError: of nothing/);
  assert.notDeepEqual(lacks, []);
});

test('the totals of several runs can be merged, also after a round trip through JSON', async () => {
  const run = (): Promise<ClusterRunResult> => Promise.resolve(ENOUGH);
  const short = (): Promise<ClusterRunResult> => Promise.resolve({ ...ENOUGH, nodes: 1, violations: ['lost', 'more'] });
  const totals = new MultiSeedRunTotals();
  totals.add(await runSeed(generatePlan({ seed: 5 }), { run }));
  const others = new MultiSeedRunTotals();
  others.add(await runSeed(generatePlan({ seed: 6 }), { run: short }));
  totals.merge(JSON.parse(JSON.stringify(others.data)) as MultiSeedRunTotalsJson);
  const { seeds, counting, twice, faults, violations, lacks } = totals.data;
  assert.deepEqual([seeds, counting, twice, totals.hours], [2, 1, 1, 2]);
  assert.deepEqual([faults, lacks], [{ kill: 20 }, { nodes: 1 }]);
  assert.deepEqual(violations, [{ seed: 6, what: 'lost' }]);
  assert.ok(totals.lines().some((line) => line.includes('VIOLATION seed 6: lost')));
});
