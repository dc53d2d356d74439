/** Collects the addresses of rows by index and term, for a term file or a memtable's lists. */
import { CodecError } from '@torc/base/errors';
import { winningSiblingIsTombstone, winningSiblingValueOffset } from '@torc/base/record/encoded-record';
import { forEachTermOfRow, isPendingRow, UNSTORABLE_ROWS } from '@torc/base/row-terms';
import type { EagerSteps } from '@torc/base/eager';
import type { Cursor } from '../cursor.ts';
import { addressOfRow, indexPrefixOfRow, ROW_NAME_AT } from './row-key.ts';

/** The terms from `from` up to but excluding `to` that pass the test. */
export interface TermRange {
  readonly from: string;
  readonly to: string;
  readonly accepts: ((term: string) => boolean) | undefined;
}

/** The lists of some rows of one index. Each version of a row has all its terms in the same segment. */
export interface TermSegment {
  /**
   * Returns the listed addresses in no order, possibly with repetitions, or `undefined` if that would cost more than
   * `maxCost`. An address costs 1, and a term `TERM_COST`.
   */
  addresses(range: TermRange, maxCost: number): EagerSteps<number[] | undefined>;
  /** Adds up the lengths of the lists, among the first `MAX_COUNTED_TERMS` terms. */
  count(range: TermRange): EagerSteps<number>;
}

export const TERM_COST = 4;
export const MAX_COUNTED_TERMS = 1024;

/** Estimates of the memory on the heap. */
const TERM_BYTES = 96;
const ADDRESS_BYTES = 12;

export type StoredEntry = Pick<
  Cursor,
  'keyBytes' | 'keyStart' | 'keyEnd' | 'recordBytes' | 'recordStart' | 'recordEnd'
>;

export class Postings {
  sizeBytes = 0;
  /** By the prefix of the index, and by term. Most numbers occur once, so a single address has no array. */
  readonly #indexes = new Map<string, Map<string, number | number[]>>();

  /**
   * Ignores tombstones and build records. A list is in the order in which its rows were added. Without its terms, a row
   * is proposed to every query.
   */
  add({ keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd }: StoredEntry, hasTerms = true): void {
    if (keyEnd - keyStart < ROW_NAME_AT || winningSiblingIsTombstone(recordBytes, recordStart)) return;
    const lists = this.#indexes.getOrInsertComputed(indexPrefixOfRow(keyBytes, keyStart), () => new Map());
    const address = addressOfRow(keyBytes, keyStart);
    const post = (term: string): void => {
      const list = lists.get(term);
      if (list === address || (typeof list === 'object' && list.at(-1) === address)) return;
      if (typeof list === 'object') list.push(address);
      else lists.set(term, list === undefined ? address : [list, address]);
      this.sizeBytes += typeof list === 'object' ? ADDRESS_BYTES : TERM_BYTES + term.length;
    };
    const start = winningSiblingValueOffset(recordBytes, recordStart);
    if (!hasTerms && !isPendingRow(start, recordEnd)) return post(UNSTORABLE_ROWS);
    try {
      forEachTermOfRow(recordBytes, start, recordEnd, post);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      // Every query then meets the malformed row, and reports it.
      post(UNSTORABLE_ROWS);
    }
  }

  /** Yields the indexes in the order of their prefixes, each with its terms in order. */
  *sorted(): Generator<{ indexPrefix: string; terms: string[]; listOf: (term: string) => readonly number[] }> {
    for (const indexPrefix of [...this.#indexes.keys()].sort()) {
      const lists = this.#indexes.get(indexPrefix) as Map<string, number | number[]>;
      const listOf = (term: string): readonly number[] => {
        const list = lists.get(term) ?? [];
        return typeof list === 'number' ? [list] : list;
      };
      yield { indexPrefix, terms: [...lists.keys()].sort(), listOf };
    }
  }
}
