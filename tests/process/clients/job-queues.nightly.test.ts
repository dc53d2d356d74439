/** With the leader killed three times during 10,000 jobs, every acknowledged job completes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BULLMQ, BULLMQ_SHARDED, CELERY, killLeader, QueueRun, RQ, SIDEKIQ, skip, startRing } from './job-queues.ts';

const JOBS = 10_000;
const KILLS = 3;

/** RQ's default worker forks for each job, which would take most of this test's time. */
const RQ_WITHOUT_FORKS = { ...RQ, worker: `${RQ.worker} --worker-class rq.worker.SimpleWorker` };

for (const queue of [BULLMQ, BULLMQ_SHARDED, CELERY, RQ_WITHOUT_FORKS, SIDEKIQ]) {
  test(`${queue.name} completes every acknowledged job while leaders are killed`, {
    skip,
    timeout: 1_200_000,
  }, async (context) => {
    await using ring = await startRing();
    using run = new QueueRun(queue, ring.node(1).port);
    for (let kill = 0; kill < KILLS; kill += 1) {
      await run.add(Math.ceil(JOBS / KILLS));
      await killLeader(ring, queue);
    }
    const failures = await run.finish();
    context.diagnostic(`${failures.length} jobs were not acknowledged`);
    assert.ok(failures.length <= KILLS, failures.join('\n'));
  });
}
