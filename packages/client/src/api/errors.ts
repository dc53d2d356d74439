/**
 * The library's errors: `TorcError` with a fixed set of codes, and its subclass `UnknownOutcome`. A missing key is
 * reported as `undefined`, never as an error.
 */

/**
 * The value of `TorcError.code`.
 *
 * - `invalid`: an argument is invalid or exceeds a limit.
 * - `denied`: the password is missing or wrong, or the user lacks a permission.
 * - `conflict`: the key has several values, and no resolver was given.
 * - `too-many-siblings`: the write would exceed the sibling limit. Read the key, merge its values and write the result.
 * - `full`: a node is out of disk space or memory.
 * - `unavailable`: too few nodes are reachable.
 * - `level-impossible`: the key has too few replicas for this consistency level, even with all nodes up.
 * - `timed-out`: the timeout expired. Nothing was written.
 * - `aborted`: the caller's `AbortSignal` fired. Nothing was written.
 * - `unknown`: the write may have been applied, or may still be applied later. See `UnknownOutcome`.
 * - `damaged`: data on disk failed its checksum.
 * - `io`: a disk operation failed, or another process is using the data directory.
 * - `busy`: a queue or a session is full, or the node is overloaded.
 * - `unsupported`: the node does not support this operation.
 * - `closed`: the store was closed, or its node was stopped.
 * - `protocol`: a node sent a malformed reply.
 * - `script`: a Lua script is invalid, was stopped, or raised or returned an error. It may have written before that.
 * - `no-feed`: the database has no change feed.
 * - `resync`: the change feed cannot continue from this cursor. `changes` lists the keys again, and fails only if
 *   three listings in a row are too slow for the retention.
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
  | 'protocol'
  | 'script'
  | 'no-feed'
  | 'resync';

/** The error class of the library. Every code except `unknown` and `script` guarantees that nothing was written. */
export class TorcError extends Error {
  override readonly name: string = 'TorcError';
  readonly code: TorcErrorCode;

  constructor(code: TorcErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/**
 * Thrown when a write may have been applied, or may still be applied later. If it has an `id`, `Store.resolve` can look
 * it up.
 */
export class UnknownOutcome extends TorcError {
  override readonly name: string = 'UnknownOutcome';
  /** The id of the write, or `undefined` if it had none. */
  readonly id: string | undefined;

  constructor(id: string | undefined, message: string, options?: ErrorOptions) {
    super('unknown', message, options);
    this.id = id;
  }
}

/** Returns the percentage in a node's refusal to list keys while it builds its key index. */
export function indexProgressOf(error: unknown): number | undefined {
  const match =
    error instanceof TorcError ? /the key index of .* is being built \((\d+) %\)/.exec(error.message) : null;
  return match === null ? undefined : Number(match[1]);
}

const TRANSIENT_CODES: ReadonlySet<TorcErrorCode> = new Set(['unavailable', 'timed-out', 'busy', 'full']);

/** Whether a read that has failed with this error may succeed later. */
export function isTransient(error: unknown): error is TorcError {
  return error instanceof TorcError && TRANSIENT_CODES.has(error.code);
}
