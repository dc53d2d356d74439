/**
 * The lifecycle of a node's replication.
 *
 * ```text
 *                 begin             close
 *     starting ---------> running ---------> closed
 *        |                 |   ^               |
 *        | rollBack        |   | restart       | rollBack
 *        v                 v   |               v
 *     blocked --------> rolled-back -------> aborted
 *                 begin             close
 * ```
 *
 * When the disk is full, the commit log rolls a batch back, with the votes and log positions in it. In the lower row
 * the protocol's memory is therefore ahead of the disk, and must not be acted on. A restart rebuilds it from the disk.
 */

export type LifecycleState = 'starting' | 'running' | 'closed' | 'blocked' | 'rolled-back' | 'aborted';
export type LifecycleEvent = 'begin' | 'rollBack' | 'restart' | 'close';

/**
 * The state transition table. The `restart` event is also valid in the `running` state, because a node restarts
 * replication when it discovers that its disk is an old copy.
 */
const TRANSITIONS: Readonly<Record<LifecycleState, Partial<Record<LifecycleEvent, LifecycleState>>>> = {
  starting: { begin: 'running', rollBack: 'blocked', close: 'closed' },
  running: { restart: 'running', rollBack: 'rolled-back', close: 'closed' },
  closed: { rollBack: 'aborted' },
  blocked: { begin: 'rolled-back', close: 'aborted' },
  'rolled-back': { restart: 'running', close: 'aborted' },
  aborted: {},
};

export class ReplicationLifecycle {
  #state: LifecycleState = 'starting';

  get state(): LifecycleState {
    return this.#state;
  }

  /** Whether the protocol's in-memory state matches the disk. */
  get matchesDisk(): boolean {
    return this.#state === 'running' || this.#state === 'starting' || this.#state === 'closed';
  }

  get isClosed(): boolean {
    return this.#state === 'closed' || this.#state === 'aborted';
  }

  allows(event: LifecycleEvent): boolean {
    return event in TRANSITIONS[this.#state];
  }

  /** Returns false, and changes nothing, if the event has no effect in the current state. */
  apply(event: LifecycleEvent): boolean {
    const next = TRANSITIONS[this.#state][event];
    if (next !== undefined) this.#state = next;
    return next !== undefined;
  }
}
