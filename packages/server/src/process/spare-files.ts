/**
 * Open files that are kept back, so that the node can open its own when its clients, or the other programs of the machine, have used up
 * all that there may be. A full table of open files says nothing of the disk, and must not end what writes to it.
 */
import { closeSync, openSync } from 'node:fs';
import { codeOf } from './error-code.ts';

/** Of each thread. */
export const SPARE_FILES = 8;
const NOTHING = '/dev/null';

const spares: number[] = [];

/** Whether no file may be opened because too many are: of this process, or of the whole machine. */
export function isOutOfFiles(error: unknown): boolean {
  return codeOf(error) === 'EMFILE' || codeOf(error) === 'ENFILE';
}

/** Runs `open`, giving up spare files until it succeeds. */
export function withSpareFiles<T>(open: () => T): T {
  for (;;) {
    try {
      return open();
    } catch (error: unknown) {
      const spare = isOutOfFiles(error) ? spares.pop() : undefined;
      if (spare === undefined) throw error;
      closeSync(spare);
    }
  }
}

/** Keeps back what was given up, as far as that is possible: called when files were closed. */
export function keepSpareFiles(): void {
  try {
    while (spares.length < SPARE_FILES) spares.push(openSync(NOTHING, 'r'));
  } catch (error: unknown) {
    // There are none just now, or this system has no such file.
    if (codeOf(error) === '') throw error;
  }
}
