/** Queues one job for each follower and partition, and runs a limited number at a time for each follower. */
import type { Clock } from '@torc/base/ports/clock';
import { runInBackground } from '@torc/storage/background-errors';

interface Queue {
  /** Jobs by partition, oldest first. */
  readonly waiting: Map<number, () => Promise<void>>;
  running: number;
}

export class PerFollowerJobQueues {
  readonly #clock: Clock;
  readonly #maxRunning: number;
  readonly #queues = new Map<number, Queue>();

  constructor(clock: Clock, maxRunning: number) {
    this.#clock = clock;
    this.#maxRunning = maxRunning;
  }

  /**
   * Queues a job, which never starts synchronously. It replaces any job still queued for this follower and partition,
   * because that job belongs to an abandoned catch-up.
   */
  add(follower: number, partition: number, job: () => Promise<void>): void {
    const queue = this.#queues.getOrInsertComputed(follower, () => ({ waiting: new Map(), running: 0 }));
    queue.waiting.set(partition, job);
    if (queue.running < this.#maxRunning) void runInBackground(this.#clock, drain(queue));
  }
}

async function drain(queue: Queue): Promise<void> {
  queue.running += 1;
  try {
    await Promise.resolve();
    for (const [partition, job] of queue.waiting) {
      queue.waiting.delete(partition);
      await job();
    }
  } finally {
    queue.running -= 1;
  }
}
