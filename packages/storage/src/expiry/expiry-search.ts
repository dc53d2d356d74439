/** One search for expired values: its parameters, and the test that it applies to each entry. */
import { decodeRecord } from '@torc/base/record/codec';
import { siblingCount, winningSiblingExpiresAtMs, winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { keyPrefixAsNumber } from '../key.ts';

export interface ExpiredKeyQuery {
  /** Values that expire at or before this time are reported. In ms since 1970. */
  readonly cutoffMs: number;
  /**
   * Whether the caller is responsible for expiring any key whose prefix is between `firstPrefix` and `lastPrefix`,
   * inclusive. A prefix combines a key's database number and hash ring position into one number. The search skips keys
   * that the caller is not responsible for. Later searches report a skipped key only after a call to
   * `ExpiryIndex.rewind`.
   */
  owns(firstPrefix: number, lastPrefix: number): boolean;
}

/**
 * Collects the expired keys of one table block or memtable chunk. It also tracks the earliest expiry time among the
 * entries that have not expired yet.
 */
export class ExpiredKeyCollector {
  /** Copies of the expired engine keys. */
  readonly keys: Uint8Array[] = [];
  nextExpiryMs: number = Number.POSITIVE_INFINITY;
  readonly #search: ExpiredKeyQuery;

  constructor(search: ExpiredKeyQuery) {
    this.#search = search;
  }

  visit(key: Uint8Array, keyStart: number, keyEnd: number, record: Uint8Array, start: number, end: number): void {
    const expiryMs = earliestExpiryMs(record, start, end);
    if (expiryMs > this.#search.cutoffMs) {
      if (expiryMs < this.nextExpiryMs) this.nextExpiryMs = expiryMs;
      return;
    }
    // This record has an expired version, and may also have concurrent versions that expire later. Those later expiry
    // times need not be noted here. The caller will rewrite the record, and the expiry index then tracks them as it
    // does for any new write.
    const prefix = keyPrefixAsNumber(key, keyStart);
    if (this.#search.owns(prefix, prefix)) this.keys.push(key.slice(keyStart, keyEnd));
  }
}

/** Returns the earliest expiry time among a record's values, or infinity if none expires. */
function earliestExpiryMs(bytes: Uint8Array, start: number, end: number): number {
  if (siblingCount(bytes, start) === 1) {
    return (
      (!winningSiblingIsTombstone(bytes, start) && winningSiblingExpiresAtMs(bytes, start)) || Number.POSITIVE_INFINITY
    );
  }
  const values = decodeRecord(bytes, start, end).siblings.filter(({ tombstone }) => tombstone !== true);
  return Math.min(...values.map(({ expiresAtMs = Number.POSITIVE_INFINITY }) => expiresAtMs));
}
