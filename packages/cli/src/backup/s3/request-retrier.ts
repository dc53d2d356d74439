/**
 * Retries requests to an object store. All of them are idempotent.
 *
 * 1. Every request has a deadline, which covers all its attempts and the wait for credentials.
 * 2. If the store has never responded, a request fails after a few attempts, because the endpoint is probably wrong.
 * 3. After Ctrl-C, or once any request has missed its deadline, every request must finish within a short grace period.
 *    Otherwise the clean-up would wait for the unavailable store a second time.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { durationText } from '@torc/base/quantity-text';
import { Backoff, type RetryPolicy } from '../../retry.ts';
import { S3Error, type S3ErrorKind } from './s3-error.ts';
import { type AttemptLimits, IDLE_TIMEOUT_MS } from './transport.ts';

export interface RetryTiming extends Required<RetryPolicy> {
  /** The idle timeout of the first attempt. It doubles after a stall, in case the store is only slow. */
  readonly idleTimeoutMs: number;
  readonly graceMs: number;
}

/** These limits are published in `docs/reference/limits.md`. */
export const RETRY_TIMING: RetryTiming = {
  pausesMs: [200, 500, 1000, 2000, 4000, 8000, 15_000],
  // This must stay below the 15 minutes without a write after which `torc backup prune` considers a backup abandoned.
  timeLimitMs: 600_000,
  idleTimeoutMs: IDLE_TIMEOUT_MS,
  graceMs: 2000,
};

const MAX_IDLE_TIMEOUT_FACTOR = 4;
const MAX_FIRST_CONTACT_ATTEMPTS = 6;
const MAX_RETRY_AFTER_MS = 60_000;
const NOTE_INTERVAL_MS = 5000;

const RETRIED: ReadonlySet<S3ErrorKind> = new Set(['transient', 'no-reply', 'stalled', 'expired-token']);

export class RequestRetrier {
  readonly #timing: RetryTiming;
  readonly #note: (line: string) => void;
  /** For each request under way, the function that starts its grace period. */
  readonly #running = new Set<() => void>();
  #hasAnswered = false;
  #hurryReason: string | undefined;
  #notedMs = Number.NEGATIVE_INFINITY;

  constructor(timing: RetryTiming, note: (line: string) => void) {
    this.#timing = timing;
    this.#note = note;
  }

  /**
   * Runs `attempt`, and retries it after a transient `S3Error`. `subject`, such as "cannot read x", is the prefix of
   * the progress messages about retries.
   */
  async run<T>(subject: string, attempt: (limits: AttemptLimits) => Promise<T>): Promise<T> {
    const { timeLimitMs, graceMs } = this.#timing;
    const deadline = new AbortController();
    const timers = [setTimeout(() => deadline.abort(), timeLimitMs)];
    const startGrace = (): void => void timers.push(setTimeout(() => deadline.abort(), graceMs));
    if (this.#hurryReason === undefined) this.#running.add(startGrace);
    else startGrace();
    try {
      return await this.#retry(subject, attempt, deadline.signal);
    } finally {
      this.#running.delete(startGrace);
      for (const timer of timers) clearTimeout(timer);
    }
  }

  /** Limits all current and future requests to the grace period. Those that exceed it fail with `reason`. */
  hurry(reason: string): void {
    this.#hurryReason ??= reason;
    for (const startGrace of this.#running) startGrace();
    this.#running.clear();
  }

  async #retry<T>(subject: string, attempt: (limits: AttemptLimits) => Promise<T>, signal: AbortSignal): Promise<T> {
    const { timeLimitMs, idleTimeoutMs: firstTimeoutMs } = this.#timing;
    const backoff = new Backoff(this.#timing);
    // The credential chain cannot be aborted, so each attempt is raced against the signal.
    const aborted = new Promise<undefined>((resolve) => signal.addEventListener('abort', () => resolve(undefined)));
    let [idleTimeoutMs, problem] = [firstTimeoutMs, 'the request is too slow'];
    for (let attemptCount = 1; !signal.aborted; attemptCount += 1) {
      try {
        const done = await Promise.race([attempt({ signal, idleTimeoutMs }).then((result) => ({ result })), aborted]);
        if (done === undefined) break;
        this.#hasAnswered = true;
        return done.result;
      } catch (error) {
        if (signal.aborted) break;
        if (!(error instanceof S3Error) || !RETRIED.has(error.kind)) throw error;
        if (error.kind === 'transient') this.#hasAnswered = true;
        if (!this.#hasAnswered && attemptCount >= MAX_FIRST_CONTACT_ATTEMPTS) throw error;
        if (error.kind === 'stalled')
          idleTimeoutMs = Math.min(2 * idleTimeoutMs, MAX_IDLE_TIMEOUT_FACTOR * firstTimeoutMs);
        problem = error.message;
        this.#noteRetry(`${subject}: ${problem}`, timeLimitMs - backoff.elapsedMs);
        // Jitter prevents requests that failed at the same time from retrying at the same time.
        const pauseMs = (backoff.nextPauseMs() ?? timeLimitMs) * (0.5 + Math.random() / 2);
        const requestedMs = Math.min(error.retryAfterMs, MAX_RETRY_AFTER_MS);
        await Promise.allSettled([sleep(Math.max(pauseMs, requestedMs), undefined, { signal })]);
      }
    }
    const reason = this.#hurryReason ?? `${problem}; gave up after ${durationText(Math.round(timeLimitMs / 1000))}`;
    this.hurry(reason);
    throw new S3Error('refused', reason);
  }

  #noteRetry(failure: string, leftMs: number): void {
    if (this.#hurryReason !== undefined || performance.now() - this.#notedMs < NOTE_INTERVAL_MS) return;
    this.#notedMs = performance.now();
    const limit = this.#hasAnswered ? ` for up to ${durationText(Math.max(1, Math.round(leftMs / 1000)))}` : '';
    this.#note(`${failure}; retrying${limit}`);
  }
}
