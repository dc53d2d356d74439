/** Tests the shapes and the report of the scale benchmark. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Cell, costTable, disturbancesText, leadershipOf, type Measurement, profileText } from './report.ts';
import { commonNodeCount, parseShape } from './shape.ts';

function measurement(cpuUs: number, changes: Partial<Measurement> = {}): Measurement {
  const load = { operations: 1000, errors: 0, opsPerSec: 1000, clientMicros: 10 };
  const perRequest = { mainCpuUs: cpuUs - 10, otherCpuUs: 10 };
  return { ...load, elections: 0, leaderChanges: 0, sloppyCommands: 0, perRequest, ...changes };
}

function cell(row: Cell['row'], shape: string, cpuUs: readonly number[]): Cell {
  return { row, generator: 'own', shape, warmRounds: [measurement(9000)], rounds: cpuUs.map((us) => measurement(us)) };
}

test('a shape names its rings and how they are formed', () => {
  const plain = { isGrown: false, isRebalanced: false, isBaseline: false };
  assert.deepEqual(parseShape('4x3'), { name: '4x3', rings: 4, nodesPerRing: 3, ...plain });
  const name = '12-grown-baseline';
  assert.deepEqual(parseShape(name), { name, rings: 1, nodesPerRing: 12, ...plain, isGrown: true, isBaseline: true });
  for (const invalid of ['', '2', '49', '0x3', '4x', '12-shrunk']) assert.throws(() => parseShape(invalid), /Expected/);
});

test('only shapes with the same number of nodes are compared', () => {
  assert.equal(commonNodeCount(['4x3', '2x6', '12-rebalanced'].map(parseShape)), 12);
  assert.throws(() => commonNodeCount(['3', '12'].map(parseShape)), /3, 12 nodes/);
});

test('followers are counted for the actual leader, not for the preferred one', () => {
  const seats = [
    [1, 2, 3],
    [4, 1, -2],
    [1, 5, 6],
  ];
  const classes = [{ name: 'default', copies: 3, seats, leaders: [1, 1, 5] }];
  assert.deepEqual(leadershipOf(1, classes), { leader: 1, partitions: 2, followers: [2, 3, 4] });
});

test('a shape is compared round by round with the first shape of its workload, without the warm-up', () => {
  const table = costTable([
    cell('cluster-get', '4x3', [20, 20, 20]),
    { ...cell('cluster-set', '4x3', [50, 50, 50]), generator: 'redis-benchmark' },
    cell('cluster-set', '4x3', [100, 200, 400]),
    cell('cluster-set', '12', [300, 300, 800]),
  ]);
  assert.match(table, /cluster-set +12 +300 \(300 - 800\) +2\.00 \(1\.50 - 3\.00\) +290 /);
});

test('disturbed rounds are listed, including those of the warm-up', () => {
  const calm = cell('cluster-set', '12', [100]);
  assert.match(disturbancesText([calm]), /^No failed requests/);
  const warmRounds = [measurement(100, { errors: 3 })];
  const rounds = [measurement(100), measurement(100, { elections: 2, leaderChanges: 1 })];
  assert.equal(
    disturbancesText([{ ...calm, warmRounds, rounds }]),
    'Beware: cluster-set, 12, warm-up round 1: failed requests: 3\n' +
      'Beware: cluster-set, 12, round 2: elections: 2, leader changes: 1\n',
  );
});

test('a profile adds up the samples of a function in all nodes', () => {
  const send = '[.] JS:*send file:///build/start.js:1:2';
  const report = `# Samples: 10\n  3  ${send}  \n  3  ${send}\n  4  [k] tcp_sendmsg   -   -\n`;
  assert.equal(profileText(report, 50), '30.000\t[.] JS:*send start.js:1:2\n20.000\t[k] tcp_sendmsg\n');
});
