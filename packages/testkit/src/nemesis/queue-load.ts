/** Clients that push and take jobs. Every acknowledged job must be taken once, or still be there at the end. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import type { Reply } from '../clients/reply-reader.ts';
import { until } from '../until.ts';
import type { NemesisClient } from './client.ts';
import { DeliveryCheckedJobQueue, JOB_QUEUE_COMMAND_SETS, type JobQueueCommandSet } from './job-queue.ts';

/**
 * Clients move on to a new queue after this many calls. A pop of unknown outcome then excuses a loss only among a few
 * jobs, and the queues lie in many partitions.
 */
const MAX_CALLS = 300;
const REST_MS = 100;
const HEAL_MS = 60_000;

export class JobQueueLoad {
  readonly #queues: DeliveryCheckedJobQueue[] = [];
  readonly #live: DeliveryCheckedJobQueue[] = JOB_QUEUE_COMMAND_SETS.map((style) => this.#newQueue(style));
  readonly #loops: Promise<void>[] = [];
  #isRunning = true;

  get totals(): Readonly<Record<'queues' | 'pushed' | 'taken' | 'unknown', number>> {
    const sum = (name: 'pushed' | 'taken' | 'unknown'): number => this.#queues.reduce((all, one) => all + one[name], 0);
    return { queues: this.#queues.length, pushed: sum('pushed'), taken: sum('taken'), unknown: sum('unknown') };
  }

  /** Starts another client, which pauses for `thinkMs` between calls on average. `finish` closes it. */
  add(client: NemesisClient, random: Random, thinkMs: number): void {
    this.#loops.push(this.#loop(client, random, thinkMs));
  }

  async finish(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  /** Reads what is left in every queue, and returns the violations. Call it after all faults have healed. */
  async judge(reader: NemesisClient): Promise<string[]> {
    const read = async (command: readonly string[]): Promise<Reply> => {
      const { reply } = await until(`the healed ring answers ${command.join(' ')}`, HEAL_MS, async () => {
        const answer = await reader.ask(command);
        if (answer.kind === 'wrong') throw new Error(answer.text);
        return answer.kind === 'answered' ? answer : undefined;
      });
      return reply;
    };
    const violations: string[] = [];
    for (const queue of this.#queues) violations.push(...(await queue.judge(read)));
    return violations;
  }

  async #loop(client: NemesisClient, random: Random, thinkMs: number): Promise<void> {
    while (this.#isRunning) {
      const lane = random.below(this.#live.length);
      let queue = this.#live[lane] as DeliveryCheckedJobQueue;
      if (queue.calls >= MAX_CALLS) queue = this.#live[lane] = this.#newQueue(queue.style);
      // A backlog grows at first. Later it drains, so that clients block.
      const pushes = random.fraction() < (queue.calls < MAX_CALLS / 3 ? 0.8 : 0.35);
      const outcome = await (pushes ? queue.push(client, random) : queue.take(client));
      // Reconnect occasionally. Otherwise all clients would end up on the nodes that never failed.
      if (random.below(100) === 0) client.close();
      await sleep(outcome === 'applied' ? random.fraction() * thinkMs * 2 : REST_MS);
    }
    client.close();
  }

  #newQueue(style: JobQueueCommandSet): DeliveryCheckedJobQueue {
    const queue = new DeliveryCheckedJobQueue(style, `queue${this.#queues.length}`);
    this.#queues.push(queue);
    return queue;
  }
}
