/**
 * Detects the *direct calls* of a transaction's function: those that it makes on any store without its `tx`. They do
 * not see uncommitted writes, and their own writes can invalidate the reads of the transactions that wait to commit.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

export interface DirectCalls {
  hasAny: boolean;
}

const context = new AsyncLocalStorage<DirectCalls | undefined>();

/** Records the direct calls of `run` in `calls`. With `undefined`, its calls do not count as direct. */
export function trackDirectCalls<T>(calls: DirectCalls | undefined, run: () => T): T {
  return context.run(calls, run);
}

/** Called when a call of a store begins. */
export function recordCall(): void {
  const calls = context.getStore();
  if (calls !== undefined) calls.hasAny = true;
}
