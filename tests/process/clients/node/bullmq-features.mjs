// BullMQ's delays, retries, priorities, flows, events and schedulers: `bullmq-features.mjs URL [PREFIX]`.
import assert from 'node:assert/strict';
import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq';

const [url, prefix] = process.argv.slice(2);
const options = { connection: { url }, ...(prefix === undefined ? {} : { prefix }) };
const queue = new Queue('features', options);
const events = new QueueEvents('features', options);
const flows = new FlowProducer(options);
await events.waitUntilReady();

const started = [];
const progress = [];
events.on('progress', ({ data }) => progress.push(data));

const PROCESSORS = {
  delayed: (job) => Date.now() - job.timestamp,
  flaky(job) {
    if (job.attemptsMade < 2) throw new Error('try again');
    return job.attemptsMade;
  },
  async child(job) {
    await job.updateProgress(job.data.number);
    return job.data.number;
  },
  parent: async (job) => Object.values(await job.getChildrenValues()).reduce((sum, value) => sum + value),
  large: (job) => job.data.text.length,
  failing() {
    throw new Error('as intended');
  },
};

// These are added before the worker starts, so their priorities decide their order.
const ranked = await queue.addBulk([3, 1, 2].map((priority) => ({ name: `rank ${priority}`, opts: { priority } })));
const worker = new Worker(
  'features',
  async (job) => {
    started.push(job.name);
    return await PROCESSORS[job.name]?.(job);
  },
  options,
);
const resultOf = async (job) => (await job).waitUntilFinished(events);
await Promise.all(ranked.map(resultOf));
assert.deepEqual(started, ['rank 1', 'rank 2', 'rank 3']);

assert.ok((await resultOf(queue.add('delayed', {}, { delay: 200 }))) >= 200);
assert.equal(await resultOf(queue.add('flaky', {}, { attempts: 3, backoff: { type: 'fixed', delay: 20 } })), 2);
assert.equal(await resultOf(queue.add('large', { text: 'x'.repeat(200_000) })), 200_000);
await assert.rejects(resultOf(queue.add('failing', {})), /as intended/);

const children = [1, 2, 3].map((number) => ({ name: 'child', queueName: 'features', data: { number } }));
const flow = await flows.add({ name: 'parent', queueName: 'features', children });
assert.equal(await resultOf(flow.job), 6);
assert.deepEqual(
  progress.sort((a, b) => a - b),
  [1, 2, 3],
);
assert.deepEqual(await queue.getJobCounts('completed', 'failed', 'waiting'), { completed: 10, failed: 1, waiting: 0 });

const repeated = new Promise((resolve) => {
  worker.on('completed', () => started.filter((name) => name === 'tick').length === 2 && resolve());
});
await queue.upsertJobScheduler('tick', { every: 100, limit: 2 });
await repeated;

await worker.close();
await queue.obliterate({ force: true });
await Promise.all([queue, events, flows].map((one) => one.close()));
console.log('done');
