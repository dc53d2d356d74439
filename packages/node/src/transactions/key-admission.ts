/**
 * Limits the commands across slots that compete for one key from this node. A competitor holds locks, is asked for its
 * status, and is woken at every release, so hundreds of them leave no time for any to commit. The excess waits here
 * instead, without locks.
 *
 * 1. A command waits for one full key at a time, and takes no place on its other keys meanwhile.
 * 2. It waits for each key at most once, so it cannot starve. A key can therefore exceed its limit a little.
 * 3. Admission is not a lock. A command may leave at any time, and go on running.
 */
import { assert } from '@torc/base/assert';
import { MAX_COMPETITORS_PER_KEY, MAX_WAITERS_PER_KEY } from './limits.ts';

/** Exists while a command on its key is admitted. */
interface KeyQueue {
  admittedCount: number;
  /** In the order of arrival. */
  readonly waiting: Set<Entry>;
  /** The last time at which a command left the key without having failed. */
  progressMs: number;
}

interface Entry {
  readonly keys: ReadonlySet<string>;
  /** The keys for which the command has not waited yet. */
  readonly unawaited: Set<string>;
  waitsIn: KeyQueue | undefined;
  wake: (() => void) | undefined;
}

export class KeyAdmission<Run> {
  readonly #queues = new Map<string, KeyQueue>();
  readonly #entries = new Map<Run, Entry>();

  get waitingCount(): number {
    return [...this.#entries.values()].filter(({ waitsIn }) => waitsIn !== undefined).length;
  }

  hasRoomFor(keys: ReadonlySet<string>): boolean {
    return [...keys].every((key) => (this.#queues.get(key)?.waiting.size ?? 0) < MAX_WAITERS_PER_KEY);
  }

  /** Returns `undefined` if the command may start, or else a promise that resolves at its admission or `leave`. */
  enter(run: Run, keys: ReadonlySet<string>): Promise<void> | undefined {
    assert(!this.#entries.has(run), 'a command asks for admission once');
    const entry: Entry = { keys, unawaited: new Set(keys), waitsIn: undefined, wake: undefined };
    this.#entries.set(run, entry);
    this.#admitOrQueue(entry);
    return entry.waitsIn === undefined ? undefined : new Promise((wake) => (entry.wake = wake));
  }

  /** Returns the time of the last progress in the queue in which the command waits, or `-Infinity`. */
  progressMsFor(run: Run): number {
    return this.#entries.get(run)?.waitsIn?.progressMs ?? -Infinity;
  }

  /** `nowMs` is omitted if the command has failed, which is no progress. */
  leave(run: Run, nowMs?: number): void {
    const entry = this.#entries.get(run);
    if (entry === undefined) return;
    this.#entries.delete(run);
    if (entry.waitsIn?.waiting.delete(entry) === true) return entry.wake?.();
    const queues = [...entry.keys].map((key) => [key, this.#queues.get(key) as KeyQueue] as const);
    for (const [, queue] of queues) queue.admittedCount -= 1;
    for (const [key, queue] of queues) {
      queue.progressMs = nowMs ?? queue.progressMs;
      for (const next of queue.waiting) {
        if (queue.admittedCount >= MAX_COMPETITORS_PER_KEY) break;
        queue.waiting.delete(next);
        this.#admitOrQueue(next);
      }
      assert(queue.admittedCount > 0 || queue.waiting.size === 0, 'a command waits only while others are admitted');
      if (queue.admittedCount === 0) this.#queues.delete(key);
    }
  }

  #admitOrQueue(entry: Entry): void {
    for (const key of entry.unawaited) {
      const queue = this.#queues.get(key);
      if (queue === undefined || (queue.admittedCount < MAX_COMPETITORS_PER_KEY && queue.waiting.size === 0)) continue;
      entry.unawaited.delete(key);
      entry.waitsIn = queue;
      return void queue.waiting.add(entry);
    }
    entry.waitsIn = undefined;
    for (const key of entry.keys) {
      const queue = this.#queues.get(key) ?? { admittedCount: 0, waiting: new Set(), progressMs: -Infinity };
      this.#queues.set(key, queue);
      queue.admittedCount += 1;
    }
    entry.wake?.();
  }
}
