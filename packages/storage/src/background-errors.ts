/** Error handling for background work that is not awaited. */
import { DiskError, ExecutorError, Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';

/**
 * Awaits background work whose result the caller does not need. Expected errors (`DiskError`, `ExecutorError` and
 * `Refusal`) are ignored, because they are handled elsewhere. Any other error is rethrown as an uncaught exception at
 * the end of the event-loop turn.
 */
export async function runInBackground(clock: Clock, work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    handleBackgroundError(clock, error);
  }
}

/**
 * Handles an error from background work. Disk, worker and `Refusal` errors are ignored. Any other error is rethrown as
 * an uncaught exception at the end of the event-loop turn.
 */
export function handleBackgroundError(clock: Clock, error: unknown): void {
  if (error instanceof DiskError || error instanceof ExecutorError || error instanceof Refusal) return;
  clock.onTurnEnd(() => {
    throw error;
  });
}
