/** The programs that `across-slots.extended.test.ts` leaves out, because they take longer or use the same commands. */
import { framework, jobQueue, testOnShardedRing } from './across-slots.ts';
import { BULLMQ, CELERY, RQ, SIDEKIQ } from './job-queues.ts';

testOnShardedRing([
  framework('Redisson'),
  framework('Dramatiq'),
  framework('Bull'),
  framework("Django's cache", false),
  framework('Rails', false),
  jobQueue(BULLMQ, 100),
  jobQueue(CELERY, 100),
  jobQueue(RQ, 20),
  jobQueue(SIDEKIQ, 100),
]);
