/** The workloads of an overload detect stored data that contradicts their replies. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { JobQueue } from '../src/load/job-queue.ts';
import type { LoadConnection } from '../src/load/load-connection.ts';
import type { Workload } from '../src/load/workload.ts';
import { HotKeyTransfers, PlainWrites } from '../src/load/write-workloads.ts';

function answering(code?: string): LoadConnection {
  return { send: () => Promise.resolve({ replies: [], error: code }) } as unknown as LoadConnection;
}

async function accepts(workload: Workload, ...stored: number[]): Promise<boolean> {
  return (await workload.check(() => Promise.resolve(stored))).length === 0;
}

it('a key may hold a concurrent or an uncertain write, but not an overwritten one', async () => {
  const writes = new PlainWrites({ groups: 1, pipelineLength: 1 });
  await writes.request(answering('UNKNOWN'));
  await writes.request(answering());
  await Promise.all([writes.request(answering()), writes.request(answering())]);
  for (const value of [1, 3, 4]) assert.ok(await accepts(writes, value));
  for (const value of [0, 2, 5]) assert.ok(!(await accepts(writes, value)));
});

it('a transfer may not be lost, partial, or applied after its rejection', async () => {
  const transfers = new HotKeyTransfers(1);
  for (const error of [undefined, 'UNKNOWN', 'UNAVAILABLE']) await transfers.request(answering(error));
  for (const count of [1, 2]) assert.ok(await accepts(transfers, -count, count));
  for (const count of [0, 3]) assert.ok(!(await accepts(transfers, -count, count)));
  assert.ok(!(await accepts(transfers, -1, 2)));
});

it('a job may not vanish, or be completed without a worker', async () => {
  const queue = new JobQueue();
  await queue.request(answering('UNKNOWN'));
  assert.ok(await accepts(queue, 1, 0, 1, 0));
  assert.ok(!(await accepts(queue, 1, 0, 0, 0)));
  assert.ok(!(await accepts(queue, 1, 1, 0, 0)));
});
