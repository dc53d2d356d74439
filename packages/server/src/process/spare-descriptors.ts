/**
 * Keeps file descriptors in reserve, so that the node can open its own files after clients or other programs have used
 * up the limit. Running out of descriptors is not a disk failure, and must not stop writes.
 */
import { closeSync, openSync } from 'node:fs';
import { errorCodeOf, fallbackOnSystemError } from './error-code.ts';

/** Reserved descriptors per thread. */
export const SPARE_DESCRIPTORS = 8;
const NOTHING = '/dev/null';

const spares: number[] = [];

/** Whether the error means that the process or the system has too many open files. */
export function isOutOfDescriptors(error: unknown): boolean {
  return errorCodeOf(error) === 'EMFILE' || errorCodeOf(error) === 'ENFILE';
}

/**
 * Runs `open`. Each time it fails for lack of file descriptors, closes one of the reserved descriptors and retries.
 * Rethrows the error when none is left.
 */
export function retryOpenWithSpareDescriptors<T>(open: () => T): T {
  for (;;) {
    try {
      return open();
    } catch (error: unknown) {
      const spare = isOutOfDescriptors(error) ? spares.pop() : undefined;
      if (spare === undefined) throw error;
      closeSync(spare);
    }
  }
}

/** Refills the reserve as far as possible. Called after files are closed. */
export function refillSpareDescriptors(): void {
  // Ignore system errors: either no descriptor is available, or this system has no /dev/null.
  fallbackOnSystemError(undefined, () => {
    while (spares.length < SPARE_DESCRIPTORS) spares.push(openSync(NOTHING, 'r'));
  });
}
