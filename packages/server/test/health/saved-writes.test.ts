/** `torc status` fails for lost writes, and only warns of uncertain ones. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dataLossProblems, uncertainWritesWarnings } from '../../src/health/availability.ts';
import type { NodeStatus } from '../../src/status.ts';

test('uncertain writes are a warning that names their file, and no problem', () => {
  const uncertainWrites = { keys: 2, file: 'cluster/uncertain-writes.jsonl', isFull: false };
  const status = { ring: { uncertainWrites } } as unknown as NodeStatus;
  assert.deepEqual(dataLossProblems('n1', status), []);
  assert.match(uncertainWritesWarnings('n1', status).join(), /^n1 .* 2 keys in cluster\/uncertain-writes\.jsonl/);
});
