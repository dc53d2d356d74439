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

interface Queue<Owner> {
  readonly name: string;
  last: Link<Owner> | undefined;
  callCount: number;
}

/** A call's entry in the queue of one key. A call on several keys has one entry for each. */
interface Link<Owner> {
  readonly queue: Queue<Owner>;
  readonly call: QueuedCall<Owner>;
  previous: Link<Owner> | undefined;
  next: Link<Owner> | undefined;
}

interface QueuedCall<Owner> {
  readonly owner: Owner | undefined;
  readonly links: Link<Owner>[];
  /** The number of queues in which the call is not the first. */
  blockedCount: number;
  onTurn: (() => void) | undefined;
}

export interface QueuePlace<Owner = never> {
  /** Resolves when all earlier calls have left. `undefined` if there are none. */
  readonly turn: Promise<unknown> | undefined;
  readonly hasTurn: () => boolean;
  /** May be called at any time, and more than once. */
  readonly leave: () => void;
  /** Returns the owners of the calls that are directly behind this one. */
  readonly nextOwners: () => Owner[];
  /** Yields the owners of a sequence of later calls. Each waits only for this call and for those yielded before it. */
  readonly followers: () => Iterable<Owner>;
}

export class KeyQueues<Owner = never> {
  readonly #queues = new Map<string, Queue<Owner>>();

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

  /** A call without an `owner` is never a follower. */
  join(names: readonly string[], owner?: Owner): QueuePlace<Owner> {
    if (names.some((name) => this.lengthOf(name) >= MAX_CALLS_PER_KEY)) {
      throw new TorcError('busy', `${MAX_CALLS_PER_KEY} calls on one key are already waiting: nothing was written`);
    }
    const call: QueuedCall<Owner> = { owner, links: [], blockedCount: 0, onTurn: undefined };
    for (const name of names) this.#append(name, call);
    return {
      turn: call.blockedCount === 0 ? undefined : new Promise<void>((resolve) => (call.onTurn = resolve)),
      hasTurn: () => call.blockedCount === 0,
      leave: () => {
        for (const link of call.links.splice(0)) this.#remove(link);
      },
      nextOwners: () => call.links.flatMap(({ next }) => next?.call.owner ?? []),
      followers: () => followersOf(call),
    };
  }

  #append(name: string, call: QueuedCall<Owner>): void {
    const queue = this.#queues.get(name) ?? { name, last: undefined, callCount: 0 };
    const previous = queue.last;
    // A call that names a key twice must not wait for itself.
    if (previous?.call === call) return;
    queue.last = { queue, call, previous, next: undefined };
    queue.callCount += 1;
    call.links.push(queue.last);
    if (previous === undefined) return void this.#queues.set(name, queue);
    previous.next = queue.last;
    call.blockedCount += 1;
  }

  #remove({ queue, previous, next }: Link<Owner>): void {
    queue.callCount -= 1;
    if (queue.callCount === 0) this.#queues.delete(queue.name);
    if (previous !== undefined) previous.next = next;
    if (next === undefined) return void (queue.last = previous);
    next.previous = previous;
    if (previous !== undefined) return;
    next.call.blockedCount -= 1;
    if (next.call.blockedCount === 0) next.call.onTurn?.();
  }
}

function* followersOf<Owner>(first: QueuedCall<Owner>): Generator<Owner, void, undefined> {
  const earlier = new Set([first]);
  const isNext = ({ next }: Link<Owner>): boolean =>
    next?.call.links.every(({ previous }) => previous === undefined || earlier.has(previous.call)) === true;
  for (let call = first; ;) {
    const follower = call.links.find(isNext)?.next?.call;
    if (follower?.owner === undefined) return;
    yield follower.owner;
    earlier.add(follower);
    call = follower;
  }
}
