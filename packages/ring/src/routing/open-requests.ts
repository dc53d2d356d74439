/**
 * A coordinator's requests in progress, by sequence number, and the limit on their number. A *stalled* request waits
 * for something other than the ring's capacity, so it counts against that limit only for its own client.
 */
import { assert } from '@torc/base/assert';
import type { RoutedRequest } from '../request.ts';
import { IncreasingIntegerKeyMap } from './increasing-integer-key-map.ts';
import { delayOf } from './request-delay.ts';
import { MIN_WINDOW_SIZE, RequestWindow } from './request-window.ts';

export class OpenRequests extends IncreasingIntegerKeyMap<RoutedRequest> {
  readonly #window = new RequestWindow();
  /** A planted bug. */
  readonly #isUnlimited: boolean;
  #stalledCount = 0;

  constructor(isUnlimited: boolean) {
    super();
    this.#isUnlimited = isUnlimited;
  }

  /** See `RouterApi.isSaturatedFor`. */
  isSaturatedFor(oldest: RoutedRequest | undefined): boolean {
    if (this.size < MIN_WINDOW_SIZE || this.#isUnlimited) return false;
    return this.#window.isFilledBy(this.size - (oldest?.delay?.isStalled === true ? 0 : this.#stalledCount));
  }

  admit(request: RoutedRequest): void {
    this.add(request.count, request);
    if (this.size >= MIN_WINDOW_SIZE) this.#window.onStarted(request.count, this.size);
  }

  remove(request: RoutedRequest, isAnswered: boolean): void {
    const { count, delay } = request;
    this.take(count);
    if (delay !== undefined) this.setStalled(request, false);
    assert(this.#stalledCount <= this.size, 'only an open request can be stalled');
    if (isAnswered) this.#window.onAnswered(count, delay?.unansweredMs ?? 0);
  }

  setStalled(request: RoutedRequest, isStalled: boolean): void {
    if (isStalled === (request.delay?.isStalled ?? false)) return;
    delayOf(request).isStalled = isStalled;
    this.#stalledCount += isStalled ? 1 : -1;
  }

  /** `passedMs` is the time since the last tick, without this node's own stalls. */
  tick(nowMs: number, passedMs: number): void {
    this.#window.tick(nowMs);
    if (this.size === 0) return;
    this.forEach((request) => {
      const delay = delayOf(request);
      delay.idleMs += passedMs;
      delay.unansweredMs += passedMs;
      if (request.previous?.delay?.isStalled === true) this.setStalled(request, true);
    });
  }

  /**
   * The timestamp of the oldest write that was sent to a leader and is still unanswered. If the leader fails, that
   * write may be stored as a hint with the same timestamp.
   */
  get oldestSent(): number {
    let oldest = Infinity;
    this.forEach(({ firstSentStamp }) => {
      if (firstSentStamp > 0) oldest = Math.min(oldest, firstSentStamp);
    });
    return oldest;
  }
}
