/**
 * Signals the death of a simulated process. Any call on a crashed disk may throw it, including synchronous calls.
 *
 * It is deliberately not an `Error`. Code that catches specific errors such as `DiskError` and rethrows the rest cannot
 * swallow it, and `instanceof Error` does not mistake it for a recoverable failure. Only test harnesses catch it.
 */
export class SimulatedCrash {
  readonly reason: string;
  /** The last disk operations before the crash, oldest first, for the failure message. */
  readonly trace: readonly string[];

  constructor(reason: string, trace: readonly string[] = []) {
    this.reason = reason;
    this.trace = trace;
  }

  toString(): string {
    return `crash: ${this.reason}`;
  }
}
