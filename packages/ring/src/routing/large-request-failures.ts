/**
 * Lets a large request fail early if a similar one has just timed out while others waited for memory. Otherwise each
 * large request that is stuck would delay all later ones by a whole timeout.
 */
import type { Clock } from '@torc/base/ports/clock';
import { SLOT_COUNT, slotOf } from '@torc/base/position';
import type { StageMemory } from '@torc/node/memory/stage-memory';
import { type CommandRunner, isClientCommand, type RoutedRequest } from '../request.ts';
import { LEADER_WAIT_MS, MAX_HOPS, type PartitionRoutingTable } from './partition-routing-table.ts';

export interface LargeRequestFailuresDeps {
  readonly clock: Clock;
  readonly routes: Pick<PartitionRoutingTable, 'to' | 'replicasOf'>;
  /** The memory that large requests hold until they end. */
  readonly memory: Pick<StageMemory, 'isLarge' | 'waiterCount'>;
  runner(): Pick<CommandRunner, 'declaredKeys'>;
}

export class LargeRequestFailures {
  readonly #deps: LargeRequestFailuresDeps;
  /** Replica sets that had no leader. Partitions with the same replicas usually lose their leaders together. */
  readonly #outages = new RecentTimeouts();
  /** The slot sets of commands across slots, which can also time out at the leaders of their other keys. */
  readonly #stuckSlots = new RecentTimeouts();

  constructor(deps: LargeRequestFailuresDeps) {
    this.#deps = deps;
  }

  /** Whether the request must stop waiting for a leader at once. */
  meetsOutage(request: RoutedRequest): boolean {
    const { clock, routes } = this.#deps;
    if (!this.#isLarge(request) || !this.#findsNoLeader(request)) return false;
    return this.#outages.has(routes.replicasOf(request.partition), clock.monotonicMs());
  }

  /** Whether a command across slots must be rejected without an attempt. */
  needsStuckSlots(request: RoutedRequest): boolean {
    return this.#isLarge(request) && this.#stuckSlots.has(this.#slotsOf(request), this.#deps.clock.monotonicMs());
  }

  /** Remembers a failure that took long, if large commands are waiting for memory meanwhile. */
  onFailed(request: RoutedRequest): void {
    const { clock, memory, routes } = this.#deps;
    if (memory.waiterCount === 0 || request.count === 0 || !this.#isLarge(request)) return;
    const nowMs = clock.monotonicMs();
    const attemptMs = request.at === undefined ? 0 : nowMs - request.sentMs;
    const hasWaited = (request.delay?.idleMs ?? 0) >= LEADER_WAIT_MS;
    if (hasWaited && this.#findsNoLeader(request)) this.#outages.add(routes.replicasOf(request.partition), nowMs);
    if (request.role === 'cross-slot' && !request.isRetry && attemptMs >= LEADER_WAIT_MS)
      this.#stuckSlots.add(this.#slotsOf(request), nowMs);
  }

  #isLarge(request: RoutedRequest): boolean {
    return this.#deps.memory.isLarge(request.body.length) && isClientCommand(request);
  }

  /** A node without a replica always has a route, but its request keeps being returned. */
  #findsNoLeader({ attempt, partition }: RoutedRequest): boolean {
    return attempt > MAX_HOPS || this.#deps.routes.to(partition) === undefined;
  }

  #slotsOf({ body }: RoutedRequest): number[] {
    const keys = this.#deps.runner().declaredKeys(body)?.keys ?? [];
    return keys.map(({ bucket, position }) => bucket * SLOT_COUNT + slotOf(position));
  }
}

/** The sets of replicas, or of slots, for which a request has just timed out. */
class RecentTimeouts {
  readonly #timedOutMs = new Map<string, number>();

  add(ids: readonly number[], nowMs: number): void {
    for (const [name, atMs] of this.#timedOutMs) if (nowMs - atMs >= LEADER_WAIT_MS) this.#timedOutMs.delete(name);
    if (ids.length > 0) this.#timedOutMs.set(nameOf(ids), nowMs);
  }

  has(ids: readonly number[], nowMs: number): boolean {
    return nowMs - (this.#timedOutMs.get(nameOf(ids)) ?? -Infinity) < LEADER_WAIT_MS;
  }
}

function nameOf(ids: readonly number[]): string {
  return [...new Set(ids)].sort((a, b) => a - b).join();
}
