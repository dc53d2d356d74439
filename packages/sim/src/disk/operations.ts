/**
 * Counts a simulated disk's mutating operations, so that a crash can be scheduled for the n-th one.
 *
 * 1. Only operations that can affect the state after a crash are counted, starting at 1: create, write, sync, truncate,
 *    rename, link, remove, makeDirectory and syncDirectory. A crash during a read is equivalent to a crash after the
 *    preceding change.
 * 2. An asynchronous call, such as `syncLater`, is counted when it takes effect, not when it is made.
 */
import type { OperationKind } from './faults.ts';

export type CrashTimingInOperation = 'before' | 'during' | 'after';
export const CRASH_TIMINGS_IN_OPERATION: readonly CrashTimingInOperation[] = ['before', 'during', 'after'];

export interface CrashPoint {
  /** The number of the mutating disk operation at which to crash. The first operation is number 1. */
  readonly operation: number;
  readonly moment: CrashTimingInOperation;
}

export interface Operation {
  readonly kind: OperationKind;
  readonly path: string;
  readonly position?: number;
  readonly length?: number;
}

const TRACE_LENGTH = 32;

export class OperationLog {
  /** Number of file syncs so far. */
  syncs = 0;
  #count = 0;
  #armed: CrashPoint | undefined;
  readonly #recent: Operation[] = [];

  count(): number {
    return this.#count;
  }

  arm(point: CrashPoint | undefined): void {
    this.#armed = point;
  }

  /**
   * Counts a disk operation. If a crash is scheduled for this operation, returns whether the crash occurs before,
   * during or after it.
   */
  enter(operation: Operation): CrashTimingInOperation | undefined {
    this.#recent[this.#count % TRACE_LENGTH] = operation;
    this.#count++;
    if (operation.kind === 'sync') this.syncs++;
    return this.#armed?.operation === this.#count ? this.#armed.moment : undefined;
  }

  /** The last operations, oldest first. */
  trace(): string[] {
    const lines: string[] = [];
    for (let index = Math.max(0, this.#count - TRACE_LENGTH); index < this.#count; index++) {
      const operation = this.#recent[index % TRACE_LENGTH];
      if (operation === undefined) continue;
      const { kind, path, position, length } = operation;
      const range = kind === 'write' ? ` ${position}+${length}` : kind === 'truncate' ? ` to ${position}` : '';
      lines.push(`#${index + 1} ${kind} ${path}${range}`);
    }
    return lines;
  }
}
