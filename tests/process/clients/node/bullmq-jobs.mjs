// A BullMQ worker or producer for `job-queues.ts`: `bullmq-jobs.mjs worker|producer [PREFIX]`.
import { appendFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { Queue, Worker } from 'bullmq';

const [role, prefix] = process.argv.slice(2);
const options = { connection: { url: process.env.REDIS_URL }, ...(prefix === undefined ? {} : { prefix }) };

if (role === 'worker') {
  const complete = (job) => appendFile(process.env.COMPLETED_FILE, `${job.data.number}\n`);
  const worker = new Worker('numbers', complete, { ...options, concurrency: 10 });
  worker.on('error', (error) => console.error(error));
} else {
  const queue = new Queue('numbers', options);
  for await (const number of createInterface({ input: process.stdin })) {
    const outcome = await queue.add('number', { number }).then(
      () => 'acknowledged',
      (error) => `failed: ${error.message}`,
    );
    console.log(outcome);
  }
  await queue.close();
}
