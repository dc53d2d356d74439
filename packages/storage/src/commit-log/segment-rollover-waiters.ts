/**
 * Tracks callers that have asked the log to start a new segment. They are notified twice: when the boundary between the
 * old and the new segment is chosen, and when the new segment exists.
 */

interface RolloverWaiter {
  readonly onBoundary: (segment: number) => void;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class SegmentRolloverWaiters {
  #waiting: RolloverWaiter[] = [];
  #awaitingSegment: RolloverWaiter[] = [];

  /**
   * Whether a caller has requested a new log segment, and the log has not yet decided where the current segment ends.
   */
  get any(): boolean {
    return this.#waiting.length > 0;
  }

  /**
   * Requests a new log segment. `onBoundary` is called with that segment's number once the log has decided where the
   * old segment ends. The promise resolves when the new segment is ready (`segmentReady`), or is rejected by
   * `rejectAll`.
   */
  wait(onBoundary: (segment: number) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ onBoundary, resolve, reject });
    });
  }

  /**
   * Called when the log has decided where the current segment ends. Tells the waiting callers that entries appended
   * from now on go to segment number `segment` or a later one.
   */
  setBoundary(segment: number): void {
    const waits = this.#waiting;
    this.#waiting = [];
    this.#awaitingSegment.push(...waits);
    for (const { onBoundary } of waits) onBoundary(segment);
  }

  /** Called when the new segment accepts writes and all earlier segments are durable. */
  segmentReady(): void {
    const waits = this.#awaitingSegment;
    this.#awaitingSegment = [];
    for (const { resolve } of waits) resolve();
  }

  rejectAll(error: Error): void {
    const waits = [...this.#awaitingSegment, ...this.#waiting];
    this.#awaitingSegment = [];
    this.#waiting = [];
    for (const { reject } of waits) reject(error);
  }
}
