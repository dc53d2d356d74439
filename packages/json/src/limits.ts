/** The limits of documents and paths, and the errors for input that is malformed or exceeds them. */
export const MAX_DOCUMENT_BYTES: number = 16 * 1024 * 1024;

/** The maximum number of nested arrays and objects. */
export const MAX_DEPTH = 128;

/** A number is converted in one step, so its length must be bounded. */
export const MAX_NUMBER_BYTES = 2048;

export const MAX_PATH_BYTES: number = 16 * 1024;

/** The maximum nesting of filters, parentheses and negations in a path. */
export const MAX_FILTER_DEPTH = 32;

/** The maximum number of values that one step of a path selects. */
export const MAX_MATCHES: number = 1024 * 1024;

/** Nested paths hold their matches at the same time, so each filter around a path halves its maximum, down to this. */
export const MIN_NESTED_MATCHES = 1024;

/** The maximum work on one `JsonText`, in scanned bytes. Descents and filters can scan a document many times. */
export const MAX_SCANNED_BYTES: number = 1024 * 1024 * 1024;

/** The input is not valid. The message is ASCII, and can be shown to the client. */
export class JsonError extends Error {
  override readonly name: string = 'JsonError';
}

/** The input may be valid for Redis, but exceeds a limit or uses syntax that Torc lacks. */
export class JsonLimitError extends JsonError {
  override readonly name = 'JsonLimitError';
}

export function checkDepth(depth: number): void {
  if (depth > MAX_DEPTH) throw new JsonLimitError(`a JSON document may be nested at most ${MAX_DEPTH} levels deep`);
}

export function checkDocumentBytes(sizeBytes: number): void {
  if (sizeBytes <= MAX_DOCUMENT_BYTES) return;
  throw new JsonLimitError(`a JSON document may have at most ${MAX_DOCUMENT_BYTES} bytes`);
}
