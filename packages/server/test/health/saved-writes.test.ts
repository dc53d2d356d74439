/** `torc status` fails for lost writes, and only warns of uncertain ones. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dataLossProblems, uncertainWritesWarnings } from '../../src/health/availability.ts';
import type { ClusterView } from '../../src/health/cluster-view.ts';
import { joinedTopologyWarnings } from '../../src/health/false-rings.ts';
import type { NodeStatus } from '../../src/status.ts';

test('uncertain writes are a warning that names their file, and no problem', () => {
  const uncertainWrites = { keys: 2, file: 'cluster/uncertain-writes.jsonl', isFull: false };
  const status = { ring: { uncertainWrites } } as unknown as NodeStatus;
  assert.deepEqual(dataLossProblems('n1', status), []);
  assert.match(uncertainWritesWarnings('n1', status).join(), /^n1 .* 2 keys in cluster\/uncertain-writes\.jsonl/);
});

test('a join of two topologies is one warning, however many members report it', () => {
  const viewOf = (...rings: object[]): ClusterView =>
    ({ answers: new Map(rings.map((ring, at) => [`n${at + 1}`, { ring }])) }) as unknown as ClusterView;
  assert.deepEqual(joinedTopologyWarnings(viewOf({}, {})), []);
  const warnings = joinedTopologyWarnings(viewOf({}, { joinedEpoch: 1008 }, { joinedEpoch: 1008 }));
  assert.equal(warnings.length, 1);
  assert.match(warnings.join(), /epoch 1008 .* torc topology history/);
});
