/**
 * Torc's error classes: a small, closed set, with details as fields. "Not found" is a return value, never an error. A
 * violated invariant (`assert.ts`) is not one of these: it is a bug and stops the node.
 */

/** The kinds of failure that the disk port reports. */
export type DiskErrorCode = 'missing' | 'exists' | 'full' | 'io' | 'busy';

export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: DiskErrorCode;
  readonly path: string;
  readonly detail: string;

  constructor(code: DiskErrorCode, path: string, detail: string) {
    super(`${path}: ${detail}`);
    this.code = code;
    this.path = path;
    this.detail = detail;
  }
}

export class ExecutorError extends Error {
  override readonly name = 'ExecutorError';
}

export class CompressorError extends Error {
  override readonly name = 'CompressorError';
}

/** Stored data is corrupt. The documented way to recover is `--salvage`. */
export class DamageError extends Error {
  override readonly name = 'DamageError';
  readonly path: string;
  readonly offset: number;

  constructor(path: string, offset: number, detail: string) {
    super(`${path} is damaged at byte ${offset}: ${detail}`);
    this.path = path;
    this.offset = offset;
  }
}

/** An intact file in a format version that this release cannot read. */
export class UnknownFormatError extends DamageError {
  constructor(path: string, version: number) {
    super(path, 0, '');
    const advice = 'use the release that wrote it';
    this.message = `${path} has format version ${version}, which this release cannot read: ${advice}`;
  }
}

/** External input could not be decoded. The message gives the location and the reason. */
export class CodecError extends Error {
  override readonly name = 'CodecError';
}

/** The reason why a request was rejected. Nothing was written. */
export type RefusalCode =
  | 'key-too-long'
  | 'value-too-long'
  | 'too-many-siblings'
  | 'disk-full'
  | 'memory-full'
  | 'bad-name'
  | 'bad-prefix'
  | 'unsupported'
  | 'stopped';

export class Refusal extends Error {
  override readonly name = 'Refusal';
  readonly code: RefusalCode;

  constructor(code: RefusalCode, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * Removes the "nothing was written" clause from a message. Use it to embed the message in a report on a larger
 * operation, parts of which may have been written.
 */
export function stripNothingWasWrittenClause(message: string): string {
  return message.replaceAll(/[:;,] nothing was (?:written|done)\b/g, '');
}

/**
 * Unlike `instanceof`, also accepts the errors of another realm. Under Jest, those of Node's own modules are such.
 * `Error.isError` would reject the errors that a worker thread reports.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
}

type ErrorClasses = readonly (abstract new (...args: never) => Error)[];

/** Returns `fallback` if `call` throws an error of one of the `expected` classes. Other errors are rethrown. */
export function fallbackOn<T, Fallback>(expected: ErrorClasses, fallback: Fallback, call: () => T): T | Fallback {
  try {
    return call();
  } catch (error) {
    if (!expected.some((kind) => error instanceof kind)) throw error;
    return fallback;
  }
}

/** Returns a handler for `Promise.catch` that works like `fallbackOn`. */
export function fallbackOnRejection<Fallback>(
  expected: ErrorClasses,
  fallback: Fallback,
): (error: unknown) => Fallback {
  return (error) => {
    if (!expected.some((kind) => error instanceof kind)) throw error;
    return fallback;
  };
}
