/**
 * Tells whether a call comes from an asynchronous schema, such as one that checks a reference. Such a call must not
 * wait for the writes that are being validated, because they may be waiting for it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

const context = new AsyncLocalStorage<{ isRunning: boolean }>();

export function isInsideSchema(): boolean {
  return context.getStore()?.isRunning === true;
}

/** Only an asynchronous schema needs this, because no other can wait for a call. */
export function runAsSchema<T>(run: () => T | Promise<T>): T | Promise<T> {
  const state = { isRunning: true };
  const end = (): void => void (state.isRunning = false);
  const result = context.run(state, run);
  if (result instanceof Promise) return result.finally(end);
  end();
  return result;
}
