/**
 * The requests in the state `held`: one queue for each partition, in arrival order. A request that ends while it is
 * held stays in its queue until the next call of `release`.
 */
import { assert } from '@torc/base/assert';
import type { HintBarrier } from '../hints/hint-barrier.ts';
import type { RoutedRequest } from '../request.ts';
import { MAX_HOPS } from './partition-routing-table.ts';

export class HeldRequests {
  readonly queues: Map<number, RoutedRequest[]> = new Map();
  /** The partitions in which a request has been kept from a known leader by this node's earlier hints. */
  readonly behindHints: Set<number> = new Set();
  readonly #hints: Pick<HintBarrier, 'isStuck' | 'mayUseOtherKeys'>;

  constructor(hints: Pick<HintBarrier, 'isStuck' | 'mayUseOtherKeys'>) {
    this.#hints = hints;
  }

  /** Whether the request may be sent without overtaking one that is held. */
  isFirst({ partition, role }: RoutedRequest): boolean {
    return !this.queues.has(partition) || role === 'transaction-step';
  }

  add(request: RoutedRequest): void {
    assert(request.state === 'held' && request.previous === undefined, 'only the first request of a chain is held');
    const queue = this.queues.get(request.partition) ?? [];
    this.queues.set(request.partition, queue);
    let at = queue.length;
    while (at > 0 && (queue[at - 1] as RoutedRequest).count > request.count) at -= 1;
    assert(at === 0 || queue[at - 1] !== request, 'a request has one place in its queue');
    queue.splice(at, 0, request);
  }

  /**
   * Calls `tryRelease` for each of the partition's requests, in order, and keeps those for which it returns false.
   * `isFirst` is true if no earlier request remains in the queue, except behind stuck hints.
   */
  release(partition: number, tryRelease: (request: RoutedRequest, isFirst: boolean) => boolean): void {
    const queue = this.queues.get(partition) ?? [];
    this.queues.delete(partition);
    // A pipeline's commands must not bypass its script, which may write their keys.
    const blockedClients = this.#hints.isStuck(partition) ? new Set<number>() : undefined;
    for (const request of queue) {
      const mayBypass = blockedClients?.has(request.client) === false;
      if (request.state === 'ended' || tryRelease(request, mayBypass || this.isFirst(request))) continue;
      this.add(request);
      if (mayBypass && request.client !== 0 && this.#hints.mayUseOtherKeys(request)) blockedClients.add(request.client);
    }
  }

  /**
   * Empties `behindHints`, and calls `retry` for its partitions. Each attempt causes another turn, so a queue with a
   * request that keeps being returned must wait for the next tick.
   */
  retryBehindHints(retry: (partition: number) => void): void {
    const partitions = [...this.behindHints];
    this.behindHints.clear();
    for (const partition of partitions) {
      if (this.queues.get(partition)?.every(({ attempt }) => attempt <= MAX_HOPS) === true) retry(partition);
    }
  }

  takeAll(): RoutedRequest[] {
    const all = [...this.queues.values()].flat();
    this.queues.clear();
    this.behindHints.clear();
    return all;
  }
}
