/**
 * Keeps the order of one store's calls on an embedded node, as a connection does for its commands. Calls conflict if
 * they share a key, or if either may use any key.
 *
 * 1. A call starts when the earlier calls that conflict with it have run. It does not wait for their log sync.
 * 2. On a ring it may start sooner, as the next request of its only predecessor's chain
 *    (`docs/internals/pipelines.md`).
 * 3. A call that ends early, as at its timeout, keeps its place until its predecessors have ended.
 */
import type { KeyHashes } from '@torc/ring/key-hashes';
import type { RoutedRequest } from '@torc/ring/request';

/** How a call that had to wait is started. */
export interface DeferredStart {
  mayFollow(request: RoutedRequest): boolean;
  start(): void;
}

export class CallPlace {
  /** `undefined` if the call may use any key. */
  readonly keys: KeyHashes | undefined;
  readonly earlier: Set<CallPlace> = new Set();
  readonly later: CallPlace[] = [];
  /** The request that carries the whole call, once there is one. */
  request: RoutedRequest | undefined = undefined;
  /** Present until the call starts or ends. */
  deferred: DeferredStart | undefined = undefined;
  hasEnded = false;

  constructor(keys: KeyHashes | undefined) {
    this.keys = keys;
  }

  /** The request of the only pending predecessor. */
  get previous(): RoutedRequest | undefined {
    return this.earlier.size === 1 ? this.earlier.values().next().value?.request : undefined;
  }

  mayStart({ mayFollow }: Pick<DeferredStart, 'mayFollow'>): boolean {
    const { previous } = this;
    return this.earlier.size === 0 || (previous !== undefined && mayFollow(previous));
  }
}

export class CallOrder {
  /** The last pending call on each key since `#barrier`, which is the last one that may use any key. */
  readonly #last = new Map<number, CallPlace>();
  #barrier: CallPlace | undefined = undefined;
  /** The places that may be able to start or leave. A list instead of recursion, because a queue can be long. */
  readonly #changed: CallPlace[] = [];

  get isEmpty(): boolean {
    return this.#last.size === 0 && this.#barrier === undefined;
  }

  /** The caller must pass the result to `end` in any case. */
  join(keys: KeyHashes | undefined): CallPlace {
    const place = new CallPlace(keys);
    const conflicts =
      keys === undefined ? [...this.#last.values(), undefined] : listOf(keys).map((key) => this.#last.get(key));
    for (const conflict of conflicts) {
      const earlier = conflict ?? this.#barrier;
      if (earlier === undefined || place.earlier.has(earlier)) continue;
      place.earlier.add(earlier);
      earlier.later.push(place);
    }
    if (keys === undefined) {
      this.#last.clear();
      this.#barrier = place;
    } else for (const key of listOf(keys)) this.#last.set(key, place);
    return place;
  }

  /** Call when the call has run, or will never run. It is safe to call more than once. */
  end(place: CallPlace): void {
    if (place.hasEnded) return;
    place.hasEnded = true;
    place.deferred = undefined;
    if (place.earlier.size > 0) return;
    if (place.later.length === 0) this.#leave(place);
    // Later calls must not start in the middle of this one's reply.
    else if (this.#changed.push(place) === 1) void Promise.resolve().then(() => this.#advance());
  }

  #advance(): void {
    for (const place of this.#changed) {
      const { deferred } = place;
      if (place.hasEnded && place.earlier.size === 0) this.#leave(place);
      else if (deferred !== undefined && place.mayStart(deferred)) {
        place.deferred = undefined;
        deferred.start();
        if (place.request !== undefined) for (const later of place.later) this.#changed.push(later);
      }
    }
    this.#changed.length = 0;
  }

  #leave(place: CallPlace): void {
    if (this.#barrier === place) this.#barrier = undefined;
    for (const key of listOf(place.keys)) if (this.#last.get(key) === place) this.#last.delete(key);
    for (const later of place.later.splice(0)) {
      later.earlier.delete(place);
      this.#changed.push(later);
    }
  }
}

function listOf(keys: KeyHashes = new Set()): number[] {
  return typeof keys === 'number' ? [keys] : [...keys];
}
