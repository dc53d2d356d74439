// Runs Bull 4 jobs with a delay, a priority and a retry, and then removes the queue.
import assert from 'node:assert/strict';
import Queue from 'bull';

const [producer, worker] = process.argv
  .slice(2, 4)
  .map((port) => new Queue('numbers', { redis: { host: '127.0.0.1', port: Number(port) } }));

void worker.process(({ data, attemptsMade }) => {
  if (data.failsOnce && attemptsMade === 0) return Promise.reject(new Error('the first attempt fails'));
  return Promise.resolve(data.number * 2);
});
const jobs = [
  await producer.add({ number: 1 }),
  await producer.add({ number: 2 }, { delay: 200 }),
  await producer.add({ number: 3 }, { priority: 1 }),
  await producer.add({ number: 4, failsOnce: true }, { attempts: 2 }),
  ...(await producer.addBulk([{ data: { number: 5 } }, { data: { number: 6 } }])),
];
assert.deepEqual(await Promise.all(jobs.map((job) => job.finished())), [2, 4, 6, 8, 10, 12]);
assert.equal(await producer.getCompletedCount(), 6);
await worker.close();
await producer.obliterate();
assert.equal(await producer.getCompletedCount(), 0);
await producer.close();
console.log('done');
