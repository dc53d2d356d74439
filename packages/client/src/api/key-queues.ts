/**
 * Makes one store's calls on a key run in turn.
 *
 * 1. A call joins the queues of all its keys at once. It thus waits only for older calls, and there is no deadlock.
 * 2. A call that stops waiting does not let the later calls overtake the earlier ones.
 * 3. A key has a queue only while a call runs or waits in it.
 */
import { TorcError } from './errors.ts';

/** Published in `docs/reference/limits.md`. */
const MAX_CALLS_PER_KEY = 65_536;

interface Queue {
  /** Resolves when all calls that have joined so far have ended. */
  tail: Promise<unknown> | undefined;
  callCount: number;
}

export interface QueuePlace {
  /** Resolves when all earlier calls have left. `undefined` if there are none. */
  readonly turn: Promise<unknown> | undefined;
  /** May be called at any time, and more than once. */
  readonly leave: () => void;
}

export class KeyQueues {
  readonly #queues = new Map<string, Queue>();

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  isBusy(name: string): boolean {
    return this.#queues.has(name);
  }

  /** The number of calls that run or wait on a key. */
  lengthOf(name: string): number {
    return this.#queues.get(name)?.callCount ?? 0;
  }

  join(names: readonly string[]): QueuePlace {
    if (names.some((name) => this.lengthOf(name) >= MAX_CALLS_PER_KEY)) {
      throw new TorcError('busy', `${MAX_CALLS_PER_KEY} calls on one key are already waiting: nothing was written`);
    }
    const queues = names.map((name) => this.#joinOne(name));
    const earlier = queues.flatMap(({ tail }) => tail ?? []);
    let onLeft: (() => void) | undefined;
    const left = new Promise<void>((resolve) => (onLeft = resolve));
    const turn = earlier.length === 0 ? undefined : Promise.all(earlier);
    const tail = turn?.then(() => left) ?? left;
    for (const queue of queues) queue.tail = tail;
    const leave = (): void => {
      if (onLeft === undefined) return;
      onLeft();
      onLeft = undefined;
      for (const [at, queue] of queues.entries()) {
        queue.callCount -= 1;
        if (queue.callCount === 0) this.#queues.delete(names[at] as string);
      }
    };
    return { turn, leave };
  }

  #joinOne(name: string): Queue {
    const queue = this.#queues.get(name) ?? { tail: undefined, callCount: 0 };
    this.#queues.set(name, queue);
    queue.callCount += 1;
    return queue;
  }
}
