/**
 * The run of commands that a coordinator sends to its own node. They execute at once, and those of one event-loop turn
 * count as one message.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { RoutedRequest } from '../request.ts';
import { ForwardedRequest, type ForwardedRequestSender } from './forwarded-request.ts';
import type { CommandRun } from './forwarding-queues.ts';
import type { LeaderExecutor } from './leader-executor.ts';

export interface OwnCommandRunDeps extends Omit<ForwardedRequestSender, 'sentMs'> {
  readonly clock: Clock;
  readonly executor: Pick<LeaderExecutor, 'execute'>;
  /** Schedules the end of this event-loop turn. */
  wake(): void;
}

export class OwnCommandRun implements CommandRun<RoutedRequest> {
  nextPlace = 0;
  /** The commands of this event-loop turn. */
  readonly requests: ForwardedRequest[] = [];
  readonly #deps: OwnCommandRunDeps;

  constructor(deps: OwnCommandRunDeps) {
    this.#deps = deps;
  }

  get sentMs(): number {
    return this.#deps.clock.monotonicMs();
  }

  /** The result may be reported before this returns. */
  add(request: RoutedRequest): void {
    const { bootId, executor, node, onEnd } = this.#deps;
    const { gap, partition, sentMs } = request;
    const previous = gap === 0 ? undefined : this.requests[this.requests.length - gap];
    const forwarded = new ForwardedRequest({ node, bootId, sentMs, onEnd }, request, partition);
    this.requests.push(forwarded);
    this.nextPlace += 1;
    executor.execute(forwarded, sentMs, previous);
    this.#deps.wake();
  }

  /** See `ForwardingQueues.gapAfter`. */
  gapAfter(place: number): number {
    const gap = this.nextPlace - place;
    return gap <= this.requests.length ? gap : 0;
  }

  endTurn(): void {
    this.requests.length = 0;
  }
}
