/**
 * The port for running jobs off the main thread. Jobs are registered by kind in the worker, which has its own ports.
 *
 * Contract:
 * - `run` takes ownership of `input`. The caller must not use it afterwards, because it may have been transferred.
 * - The job receives the `shared` buffers in the same order; the list itself is read before `run` returns. Until the
 *   promise settles, the caller may modify only those words that both sides access with `Atomics`.
 * - The result is a new array owned by the caller.
 * - Jobs may run concurrently and in any order. A job may be asynchronous and long; while it waits, others run.
 * - If a job throws, its promise rejects and other jobs continue. A `DiskError` or `DamageError` is recreated with the
 *   same class, fields and message, so that the caller can distinguish a full disk or a corrupt file from a bug. Any
 *   other error, and an unknown kind, becomes an `ExecutorError` that includes the original message.
 * - `close` waits for running jobs to finish. After `close`, `run` rejects with an `ExecutorError`.
 */
import { DamageError, DiskError, type DiskErrorCode, ExecutorError, isError } from '../errors.ts';

export interface Executor {
  run(kind: string, input: Uint8Array, shared?: readonly SharedArrayBuffer[]): Promise<Uint8Array>;
  close(): Promise<void>;
}

/** A job's function, as registered in the worker. */
export type Job = (input: Uint8Array, shared?: readonly SharedArrayBuffer[]) => Uint8Array | Promise<Uint8Array>;

/** A job's error as plain data that can be passed between threads. */
export type JobFailure =
  | { readonly name: 'DiskError'; readonly code: DiskErrorCode; readonly path: string; readonly detail: string }
  | { readonly name: 'DamageError'; readonly path: string; readonly offset: number; readonly detail: string }
  | { readonly name: 'ExecutorError'; readonly detail: string };

/** Serializes the error that a job threw. Called by executor implementations in the worker. */
export function serializeJobFailure(kind: string, error: unknown): JobFailure {
  // Recover the `detail` argument from the error's message by removing the prefix that the constructor added. The
  // prefix's length is measured by constructing the same error with an empty detail.
  if (hasName<DiskError>(error, 'DiskError')) {
    const { name, code, path, message } = error;
    return { name, code, path, detail: message.slice(new DiskError(code, path, '').message.length) };
  }
  if (hasName<DamageError>(error, 'DamageError')) {
    const { name, path, offset, message } = error;
    return { name, path, offset, detail: message.slice(new DamageError(path, offset, '').message.length) };
  }
  const message = isError(error) ? error.message : String(error);
  return { name: 'ExecutorError', detail: `job ${kind}: ${message}` };
}

/** Replaces `instanceof`, because a worker's bundled jobs have their own copies of the classes. */
function hasName<T extends Error>(error: unknown, name: T['name']): error is T {
  return isError(error) && error.name === name;
}

/** The inverse of `serializeJobFailure`. Called by executor implementations in the calling thread. */
export function deserializeJobFailure(failure: JobFailure): DiskError | DamageError | ExecutorError {
  switch (failure.name) {
    case 'DiskError':
      return new DiskError(failure.code, failure.path, failure.detail);
    case 'DamageError':
      return new DamageError(failure.path, failure.offset, failure.detail);
    case 'ExecutorError':
      return new ExecutorError(failure.detail);
  }
}
