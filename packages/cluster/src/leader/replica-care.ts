/** What the host asks of single replicas, and does to them, when disks are lost or damaged. */
import { isCommitted } from './commits.ts';
import type { Context } from './context.ts';
import type { CopyState } from './marks.ts';

export class ReplicaCare {
  readonly #context: Context;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Undefined: no replica of the partition is placed here. */
  stateOf(partition: number): CopyState | undefined {
    return this.#context.replicas.get(partition)?.copy.state;
  }

  /**
   * Prepares for a new placement number, which ends the term. True: no command would be cut off now. A leader holds new
   * commands from this call on, and a follower waits for its leader to leave.
   */
  drain(partition: number): boolean {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.state !== 'leads') return role?.state !== 'follows';
    const { led } = role;
    led.isDraining = true;
    return !led.serves || (led.waits.length === 0 && isCommitted(led, led.touched));
  }
}
