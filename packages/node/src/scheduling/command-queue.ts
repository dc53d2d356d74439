/** The commands that wait for one resource, in order of arrival. `CommandScheduler` resumes them. */
import { assert } from '@torc/base/assert';

export type QueueReason = 'turn' | 'key-lock' | 'new-lock';

export interface QueuedCommand {
  readonly arrival: number;
  resume(): void;
}

export class CommandQueue {
  readonly reason: QueueReason;
  /** Whether the first command can proceed. The resource calls `CommandScheduler.wake` when this becomes true. */
  readonly isOpen: () => boolean;
  readonly #commands: QueuedCommand[] = [];

  constructor(reason: QueueReason, isOpen: () => boolean) {
    this.reason = reason;
    this.isOpen = isOpen;
  }

  get length(): number {
    return this.#commands.length;
  }

  get first(): QueuedCommand | undefined {
    return this.#commands[0];
  }

  hasOlderThan(arrival: number): boolean {
    return (this.first?.arrival ?? Infinity) < arrival;
  }

  add(command: QueuedCommand): void {
    this.#commands.splice(this.#indexOf(command), 0, command);
  }

  delete(command: QueuedCommand): void {
    const [deleted] = this.#commands.splice(this.#indexOf(command), 1);
    assert(deleted === command, 'a queue is sorted by arrival, and contains its waiting commands');
  }

  /** Returns the number of older commands. */
  #indexOf({ arrival }: QueuedCommand): number {
    let low = 0;
    for (let high = this.#commands.length; low < high;) {
      const middle = (low + high) >>> 1;
      if ((this.#commands[middle] as QueuedCommand).arrival < arrival) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
