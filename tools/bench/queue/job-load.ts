/** A BullMQ producer and worker in this process. */

const JOBS_UNDER_WAY = 200;
const CONCURRENCY = 50;

/** The part of BullMQ's interface that the load uses. */
export interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    add(name: string, data: object, options: object): Promise<unknown>;
    addBulk(jobs: readonly object[]): Promise<unknown[]>;
    close(): Promise<void>;
  };
  readonly Worker: new (
    name: string,
    processor: () => Promise<void>,
    options: object,
  ) => { on(event: string, listener: (error: Error) => void): void; close(): Promise<void> };
}

/** Adds a new job for each completed one until the time is up, and then lets the queue run empty. */
export async function runJobs(
  { Queue, Worker }: BullMq,
  port: number,
  seconds: number,
): Promise<{ readonly operations: number; readonly opsPerSec: number }> {
  const connection = { host: '127.0.0.1', port };
  const queue = new Queue('bench', { connection });
  const worker = new Worker('bench', () => Promise.resolve(), { connection, concurrency: CONCURRENCY });
  const beganMs = performance.now();
  let [added, completed] = [0, 0];
  try {
    await new Promise<void>((resolve, reject) => {
      const add = (): void => {
        added += 1;
        queue.add('job', { number: added }, { removeOnComplete: true }).catch(reject);
      };
      worker.on('error', reject);
      worker.on('completed', () => {
        completed += 1;
        if (performance.now() - beganMs < seconds * 1000) add();
        else if (completed === added) resolve();
      });
      for (let job = 0; job < JOBS_UNDER_WAY; job += 1) add();
    });
    return { operations: completed, opsPerSec: (completed * 1000) / (performance.now() - beganMs) };
  } finally {
    await Promise.all([worker.close(), queue.close()]);
  }
}
