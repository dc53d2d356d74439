/**
 * Delays the reply to a wrong password. The delay doubles with each failure from the same address. A correct password
 * is never delayed, so a client with an old password does not slow down others at the same address.
 */
const FIRST_DELAY_MS = 10;
const MAX_DELAY_MS = 1000;
const FORGET_MS = 60_000;

/**
 * Maximum number of client addresses whose failed logins are tracked. Above it, the address with the oldest failure is
 * evicted.
 */
const MAX_ADDRESSES = 4096;

export class LoginDelays {
  readonly #failures = new Map<string, { readonly delayMs: number; readonly atMs: number }>();

  /** Records a failed login from `address`, and returns how many ms to delay the reply. */
  recordFailure(address: string, nowMs: number): number {
    const last = this.#failures.get(address);
    const isRecent = last !== undefined && nowMs - last.atMs < FORGET_MS;
    const delayMs = isRecent ? Math.min(last.delayMs * 2, MAX_DELAY_MS) : FIRST_DELAY_MS;
    this.#failures.delete(address);
    this.#failures.set(address, { delayMs, atMs: nowMs });
    if (this.#failures.size > MAX_ADDRESSES) this.#failures.delete(this.#failures.keys().next().value as string);
    return delayMs;
  }
}
