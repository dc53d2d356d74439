/**
 * Tests that the options select the workloads that each performance target needs, and that each target is judged by the
 * right two measurements.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLUSTER_COMMAND, type ClusterOptions } from './options.ts';
import { checkRingTargets } from './ring-targets.ts';
import { type ClusterMeasurement, type ClusterResult, type PlannedWorkload, workloadName } from './workloads.ts';

function optionsOf(args: string): ClusterOptions {
  let options: ClusterOptions | undefined;
  const command = CLUSTER_COMMAND.create((parsed) => void (options = parsed));
  command.configureOutput({ writeErr: () => {} }).parse(args.split(' '), { from: 'user' });
  return options ?? assert.fail('the command did not run');
}

function rowsOf(args: string): readonly PlannedWorkload[] {
  return optionsOf(args).rows;
}

/**
 * Fakes one round of results. Torc uses 30 us of CPU with `any-node` clients and 20 us otherwise, and the other servers
 * use 100 us. Latency is 1 ms.
 */
function resultsOf(rows: readonly PlannedWorkload[]): readonly ClusterResult[] {
  return rows.map(({ row, servers }) => {
    const torcMicros = row.clients === 'any-node' ? 30 : 20;
    const measured = (name: string) => [
      { cpuMicros: name === 'torc' ? torcMicros : 100, p50Ms: 1 } as ClusterMeasurement,
    ];
    return { ...row, servers: Object.fromEntries(servers.map((name) => [name, measured(name)])) };
  });
}

test('--aims all runs the benchmarks that are needed to check every performance target', () => {
  const verdicts = checkRingTargets(resultsOf(rowsOf('--aims all')), '1dd33f72');
  assert.deepEqual(
    verdicts.map(({ ratio, met }) => `${ratio.median} ${met ? 'met' : 'missed'}`),
    ['1.5 met', '1.5 met', '1.5 missed', '1.5 met', '0.2 met', '1 met', '1 met', '0.3 met', '0.3 missed'],
  );
});

test('a performance target is checked only for the workload and the baseline commit that it was defined for', () => {
  const count = (args: string, commit: string): number => checkRingTargets(resultsOf(rowsOf(args)), commit).length;
  assert.equal(count('--nodes 9 --clients any-node --per-node 16', '1dd33f72'), 2);
  assert.equal(count('--nodes 9 --clients any-node --per-node 16', 'ec3adf9'), 0);
  assert.equal(count('--nodes 9 --clients any-node', '1dd33f72'), 0);
});

test('a benchmark workload leaves out the servers that do not support its cluster size or client type', () => {
  const rows = rowsOf('--nodes 3,5 --clients cluster,single --commands SET --pipelines 1 --servers torc,floor,etcd');
  assert.deepEqual(
    rows.map(({ row, servers }) => `${row.nodes} ${workloadName(row)} ${row.connections}: ${servers.join()}`),
    [
      '3 SET P1 cluster 48: torc,etcd',
      '3 SET P1 single 1: torc,floor,etcd',
      '5 SET P1 cluster 48: torc',
      '5 SET P1 single 1: torc,floor',
    ],
  );
});

test('options that contradict each other are refused', () => {
  assert.throws(() => rowsOf('--aims all --nodes 5'), /--aims.* cannot be used with option '--nodes/);
  assert.throws(() => rowsOf('--connections 9 --per-node 3'), /--per-node.* cannot be used with option '--connections/);
});

test('an explicit benchmark flag overrides the --quick preset, which overrides the --aims preset', () => {
  const { rounds, seconds, warmSeconds, commit } = optionsOf('--quick --aims all --rounds 4');
  assert.deepEqual([rounds, seconds, warmSeconds, commit], [4, 1.5, 2, '1dd33f72']);
});
