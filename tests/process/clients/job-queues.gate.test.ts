/** BullMQ, Celery, RQ and Sidekiq run with nothing changed but their URL. The nightly test has more jobs and kills. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import {
  BULLMQ,
  CELERY,
  killLeader,
  QueueRun,
  RQ,
  runBullMqFeatures,
  SHARDED_DB,
  SIDEKIQ,
  skip,
  startRing,
} from './job-queues.ts';

const options = { skip, timeout: 600_000 };

async function runQueues(port: number, meanwhile: () => Promise<void>): Promise<void> {
  using runs = new DisposableStack();
  const queues = [BULLMQ, CELERY, RQ, SIDEKIQ].map((queue) => runs.use(new QueueRun(queue, port)));
  await Promise.all(queues.map((queue) => queue.add(10)));
  await Promise.all([meanwhile(), ...queues.map((queue) => queue.add(40))]);
  assert.deepEqual((await Promise.all(queues.map((queue) => queue.finish()))).flat(), []);
}

test('job queues complete every job on a standalone node', options, async () => {
  await using torc = await TorcProcess.start();
  await runBullMqFeatures(`redis://127.0.0.1:${torc.port}`);
  await runQueues(torc.port, () => Promise.resolve());
});

test('job queues complete every job on a ring whose leader is killed', options, async () => {
  await using ring = await startRing();
  const { port } = ring.node(1);
  const url = `redis://127.0.0.1:${port}`;
  await Promise.all([runBullMqFeatures(url), runBullMqFeatures(`${url}/${SHARDED_DB}`, '{bull}')]);
  await runQueues(port, () => killLeader(ring, BULLMQ));
});
