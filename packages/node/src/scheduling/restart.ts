/**
 * The exception that abandons an attempt of a command without side effects, so that the command can run again
 * (`docs/internals/waiting.md`). Lua code cannot catch it, and a transaction survives it.
 */
import type { WaitOutcome } from '@torc/cluster/transactions/lock-table';
import type { CommandQueue } from './command-queue.ts';

/** The condition for the next attempt. */
export type RestartNeed =
  /** The command must continue in slices, over many event-loop turns. */
  | { readonly kind: 'long-run' }
  /** Earlier commands have used up this turn. */
  | { readonly kind: 'turn' }
  /** The command is large, and the node has no memory for it. */
  | { readonly kind: 'memory' }
  /** A script would write a key that a long run has locked. */
  | { readonly kind: 'key-lock'; readonly lock: AwaitedLock }
  /** The command has met the lock or intent of a command across slots. */
  | { readonly kind: 'transaction'; readonly wait: () => Promise<WaitOutcome> }
  /**
   * The ring has not agreed on a format that the command would store. `wait` resolves to an error reply if it fails.
   */
  | { readonly kind: 'formats'; readonly wait: () => Promise<string | undefined> }
  /** A script or a pattern uses another slot, so the command must run across slots. */
  | { readonly kind: 'cross-slot' }
  /** A command across slots needs records that its transaction has not acquired. */
  | { readonly kind: 'records' };

/** A key lock, as its waiters see it. The wait is over when the lock has ended or has become busy. */
export interface AwaitedLock {
  readonly waiters: CommandQueue;
  /** The waiters that will open a lock of their own. */
  readonly successors: CommandQueue;
}

export class Restart extends Error {
  readonly need: RestartNeed;

  constructor(need: RestartNeed) {
    super(`the command must run again: ${need.kind}`);
    this.need = need;
  }
}

/** One shared instance, because most commands across slots miss a record, and a stack trace is costly. */
export const RECORDS_MISSING: Restart = new Restart({ kind: 'records' });

export function isRestartFor(error: unknown, kind: RestartNeed['kind']): boolean {
  return error instanceof Restart && error.need.kind === kind;
}
