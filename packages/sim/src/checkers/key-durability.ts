/**
 * The durability checker for one key. It records the attempted writes and their outcomes, and checks that the version
 * which a node returns is allowed. A write is "promised" once it has been acknowledged or returned by a durable read.
 *
 * 1. The node returns the newest promised write, or a write attempted after it.
 * 2. A rejected write is never returned, nor is a write that a restart has shown to be lost.
 * 3. Only attempted writes are returned. The key may be absent only after a deletion or expiry, or if no write was
 *    promised.
 */
export interface WriteAttempt {
  readonly stamp: number;
  /** The value written, or `undefined` for a deletion. */
  readonly value: string | undefined;
  /** The expiry time of the value, in ms since 1970, or 0 if it never expires. */
  readonly expiresAtMs: number;
  readonly batch: number;
}

/**
 * The status of an attempted write:
 * - `open`: still pending.
 * - `unknown`: the node crashed before replying. After the restart its log batch number may be reused, so that batch
 *   becoming durable says nothing about this write.
 * - `durableWrite`: must survive crashes.
 * - `void`: rejected or lost.
 */
type AttemptStatus = 'open' | 'unknown' | 'promised' | 'void';

/** The version of a key that a snapshot must contain. If it is deleted or expired, the snapshot may omit it. */
export interface DurableWrite {
  readonly attempt: WriteAttempt;
  readonly mayBeForgotten: boolean;
}

/** The state of a key on a node: the winning version of its newest record. */
export interface ObservedKeyVersion {
  readonly stamp: number;
  /** The value that a read of the key returns, or `undefined` if the key is deleted or expired. */
  readonly answer: string | undefined;
}

export class KeyDurabilityChecker {
  readonly #attempts: { readonly attempt: WriteAttempt; status: AttemptStatus }[] = [];
  /** Index of the newest write that was acknowledged or returned by a durable read, or -1. */
  #floor = -1;
  /**
   * The latest wall-clock time at which this key was checked. A version that had expired by then may have been purged,
   * even if the clock has since moved back.
   */
  #latestMs = 0;

  attempted(attempt: WriteAttempt): void {
    this.#attempts.push({ attempt, status: 'open' });
  }

  durable(batch: number): void {
    this.#attempts.forEach((entry, at) => {
      if (entry.status === 'open' && entry.attempt.batch <= batch) this.#promise(at);
    });
  }

  refused(batch: number): void {
    for (const entry of this.#attempts) {
      if (entry.status === 'open' && entry.attempt.batch === batch) entry.status = 'void';
    }
  }

  /**
   * Returns the write that a snapshot taken at `wallMs` must contain. This is the newest write that was acknowledged,
   * or that a read returned as durable.
   */
  durableWrite(wallMs: number): DurableWrite | undefined {
    this.#latestMs = Math.max(this.#latestMs, wallMs);
    const attempt = this.#attempts[this.#floor]?.attempt;
    return attempt === undefined ? undefined : { attempt, mayBeForgotten: this.#isDead(attempt) };
  }

  crashed(): void {
    for (const entry of this.#attempts) if (entry.status === 'open') entry.status = 'unknown';
  }

  /**
   * Checks a read on a running node, which must return the newest write that was neither rejected nor lost. Returns the
   * violation, if any. If `durable` is set, the client may already have seen the result, so the returned write must
   * survive all later crashes.
   */
  checkRead(shown: ObservedKeyVersion | undefined, wallMs: number, durable: boolean): string | undefined {
    this.#latestMs = Math.max(this.#latestMs, wallMs);
    const newest = this.#attempts.findLastIndex(({ status }) => status !== 'void');
    const problem = this.#problem(shown, wallMs, newest);
    if (problem === undefined && durable && newest >= 0) this.#promise(newest);
    return problem;
  }

  /**
   * Checks the version that a read returned after a restart, and returns the violation, if any. That version must
   * survive from now on. Newer writes whose outcome was unknown are marked as lost.
   */
  checkAfterRestart(shown: ObservedKeyVersion | undefined, wallMs: number): string | undefined {
    this.#latestMs = Math.max(this.#latestMs, wallMs);
    const problem = this.#problem(shown, wallMs, this.#floor);
    const at = shown === undefined ? this.#deadAt() : this.#indexOf(shown.stamp);
    for (let i = Math.max(at + 1, 0); i < this.#attempts.length; i += 1) {
      const entry = this.#attempts[i];
      if (entry?.status === 'unknown') entry.status = 'void';
    }
    if (at >= 0) this.#promise(at);
    return problem;
  }

  #promise(at: number): void {
    const entry = this.#attempts[at];
    if (entry !== undefined && entry.status !== 'void') entry.status = 'promised';
    this.#floor = Math.max(this.#floor, at);
  }

  #problem(shown: ObservedKeyVersion | undefined, wallMs: number, least: number): string | undefined {
    if (shown === undefined) {
      return least < 0 || this.#deadAt(least) >= 0 ? undefined : `it is absent, but ${this.#name(least)} was promised`;
    }
    const at = this.#indexOf(shown.stamp);
    const entry = this.#attempts[at];
    if (entry === undefined) return `it shows the stamp ${shown.stamp}, which was never written`;
    if (entry.status === 'void') return `it shows ${this.#name(at)}, which was refused or lost before`;
    if (at < least) return `it shows ${this.#name(at)}, but ${this.#name(least)} was promised`;
    const { value, expiresAtMs } = entry.attempt;
    const expected = expiresAtMs !== 0 && expiresAtMs <= wallMs ? undefined : value;
    if (shown.answer !== expected) return `it answers ${shown.answer}, but ${this.#name(at)} answers ${expected}`;
    return undefined;
  }

  /**
   * Returns the index of the first attempted write at or after `from` that is a deletion or has expired, or -1.
   * Rejected and lost writes are skipped.
   */
  #deadAt(from: number = this.#floor): number {
    return this.#attempts.findIndex(({ attempt, status }, at) => {
      return at >= from && status !== 'void' && this.#isDead(attempt);
    });
  }

  #isDead({ value, expiresAtMs }: WriteAttempt): boolean {
    return value === undefined || (expiresAtMs !== 0 && expiresAtMs <= this.#latestMs);
  }

  #indexOf(stamp: number): number {
    return this.#attempts.findLastIndex(({ attempt }) => attempt.stamp === stamp);
  }

  #name(at: number): string {
    const attempt = this.#attempts[at]?.attempt;
    return attempt === undefined ? 'nothing' : `write ${at} (stamp ${attempt.stamp}, batch ${attempt.batch})`;
  }
}
