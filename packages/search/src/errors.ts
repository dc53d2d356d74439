/** The error of an invalid search command, and the error texts that client programs match. */
import { escapeByteString } from '@torc/base/bytes';

/** The message is the whole error reply, in printable ASCII. */
export class SearchError extends Error {
  override readonly name = 'SearchError';
}

/** The reply of `FT.CREATE` in Redis 7, which has no error code. */
export const INDEX_EXISTS = 'Index already exists';
/** The reply of `FT.DROPINDEX` and `FT.INFO` in Redis 7. */
export const UNKNOWN_INDEX = 'Unknown index name';

const MAX_QUOTED_BYTES = 64;

/** The reply of `FT.SEARCH` and `FT.AGGREGATE` in Redis 7. */
export function noSuchIndex(name: string): string {
  return `${excerpt(name)}: no such index`;
}

export function refuse(message: string): never {
  throw new SearchError(`ERR ${message}`);
}

/** Formats a client's byte string for a message. */
export function quoted(text: string): string {
  return `\`${excerpt(text)}\``;
}

function excerpt(text: string): string {
  return escapeByteString(text.slice(0, MAX_QUOTED_BYTES)) + (text.length > MAX_QUOTED_BYTES ? '...' : '');
}
