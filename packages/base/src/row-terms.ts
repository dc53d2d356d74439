/**
 * The grammar of a search index's rows, as far as it is needed to list a row's *terms*
 * (`docs/internals/formats/index-rows.md`). The package `search` writes rows, and the storage engine lists them by
 * term.
 *
 * A term is a byte string of a field's number, the kind of an entry, and the entry's bytes up to a limit.
 */
import { ByteReader } from './byte-reader.ts';
import { latin1Text, readU53 } from './bytes.ts';

export const ROW_VERSION = 1;
export const ROW_FAILED_AT = 1;
export const ROW_VALID_UNTIL_AT = 2;
export const ROW_HEADER_BYTES = 26;
/** The entries of higher kinds give no term. */
export const LAST_TERM_KIND = 4;

/** A longer term is truncated, which only adds candidates. */
export const MAX_TERM_BYTES = 128;
export const TERM_PREFIX_BYTES = 2;

/** Every row has exactly one of these four terms. No entry has the kind 0, so they differ from all others. */
export const INDEXED_ROWS = '\0\0i';
export const PENDING_ROWS = '\0\0p';
/** Lists the pending rows that no background job completes. It is the term after `PENDING_ROWS`. */
export const UNSTORABLE_ROWS = '\0\0p\0';
/** Lists the documents that `FT.INFO` counts in `hash_indexing_failures`. */
export const FAILED_ROWS = '\0\0f';

/** A pending row has no content, so a query must read its document. */
export function isPendingRow(start: number, end: number): boolean {
  return end - start <= 1;
}

export function termOf(field: number, kind: number, value: string): string {
  return String.fromCharCode(field, kind) + value.slice(0, MAX_TERM_BYTES - TERM_PREFIX_BYTES);
}

/** These terms follow `UNSTORABLE_ROWS` in the order of time, so one range has all pending and all outdated rows. */
export function termOfExpiry(validUntilMs: number): string {
  const digits = [6, 5, 4, 3, 2, 1, 0].map((place) => Math.floor(validUntilMs / 256 ** place) % 256);
  return PENDING_ROWS + String.fromCharCode(...digits);
}

/** A term may be visited repeatedly. Throws a `CodecError` if the row is malformed. */
export function forEachTermOfRow(bytes: Uint8Array, start: number, end: number, visit: (term: string) => void): void {
  if (isPendingRow(start, end)) return visit(start === end ? PENDING_ROWS : UNSTORABLE_ROWS);
  const reader: ByteReader = new ByteReader('search row', bytes, start, end);
  reader.take(ROW_HEADER_BYTES);
  reader.require(bytes[start] === ROW_VERSION, 'unknown version');
  visit(bytes[start + ROW_FAILED_AT] === 0 ? INDEXED_ROWS : FAILED_ROWS);
  const validUntilMs = readU53(bytes, start + ROW_VALID_UNTIL_AT);
  if (validUntilMs !== 0) visit(termOfExpiry(validUntilMs));
  while (!reader.isDone) {
    const field = reader.u8();
    const sectionEnd = reader.u32() + reader.at;
    while (reader.at < sectionEnd) {
      const kind = reader.u8();
      const at = reader.take(reader.varint());
      if (kind > LAST_TERM_KIND) continue;
      visit(termOf(field, kind, latin1Text(bytes, at, Math.min(reader.at, at + MAX_TERM_BYTES))));
    }
    reader.require(reader.at === sectionEnd, 'an entry exceeds its section');
  }
}

export function termsOfRow(bytes: Uint8Array, start = 0, end: number = bytes.length): Set<string> {
  const terms = new Set<string>();
  forEachTermOfRow(bytes, start, end, (term) => terms.add(term));
  return terms;
}
