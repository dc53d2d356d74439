/**
 * The errors of the library: one class with a closed set of codes, and one below it for the third outcome of a write. "Not
 * found" is a value, never an error.
 */

/**
 * - `invalid`: an argument is wrong, or over a limit.
 * - `denied`: the node wants a password, the password is wrong, or the user lacks the right.
 * - `conflict`: the key has several values, and no resolver was given.
 * - `too-many-siblings`: the write would leave more siblings than are allowed: read, merge, write back.
 * - `full`: disk or memory of a node has no room.
 * - `unavailable`: too few nodes can be reached.
 * - `level-impossible`: the key has too few replicas for this level, even with all nodes up.
 * - `timed-out`: the deadline passed; a write was not begun.
 * - `aborted`: by the caller's signal; a write was not begun.
 * - `unknown`: a write may be there or not, now or later (`UnknownOutcome`).
 * - `damaged`: what the answer rests on was read, and its checksum is wrong.
 * - `io`: a disk answered with an error, or a directory is in use.
 * - `busy`: a queue is full, or too much had to be tried again.
 * - `unsupported`: the node that was asked does not offer this.
 * - `closed`: it was closed, or the node was stopped.
 * - `protocol`: what came over the connection is no answer.
 */
export type TorcErrorCode =
  | 'invalid'
  | 'denied'
  | 'conflict'
  | 'too-many-siblings'
  | 'full'
  | 'unavailable'
  | 'level-impossible'
  | 'timed-out'
  | 'aborted'
  | 'unknown'
  | 'damaged'
  | 'io'
  | 'busy'
  | 'unsupported'
  | 'closed'
  | 'protocol';

/** With every code but `unknown` nothing was written. */
export class TorcError extends Error {
  override readonly name: string = 'TorcError';
  readonly code: TorcErrorCode;

  constructor(code: TorcErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** The write may be there or not, now or later. `resolve` finds out, where there is an id. */
export class UnknownOutcome extends TorcError {
  override readonly name: string = 'UnknownOutcome';
  /** Names the write; `undefined`: nobody gave it one. */
  readonly id: string | undefined;

  constructor(id: string | undefined, message: string, options?: ErrorOptions) {
    super('unknown', message, options);
    this.id = id;
  }
}
