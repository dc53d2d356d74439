/**
 * Collects one page of a scan: the keys with the lowest cursor values. Keys that share a hash tag are not read in
 * cursor order, so the page is trimmed as it grows, and holds at most about twice its limit. Keys that share a page
 * boundary stay on the same page.
 */
import { END_CURSOR, pageBoundaryOf } from '@torc/node/store/scan-cursor';

export class KeyPage {
  /** The cursor at which the next page starts. All keys with a lower cursor value are in this page. */
  next: number = END_CURSOR;
  bytes = 0;
  #entries: { readonly cursor: number; readonly key: Uint8Array }[] = [];
  readonly #maxKeys: number;
  readonly #maxBytes: number;

  constructor(maxKeys: number, maxBytes: number) {
    this.#maxKeys = maxKeys;
    this.#maxBytes = maxBytes;
  }

  get length(): number {
    return this.#entries.length;
  }

  /** Adds a key to the page. The key's `cursor` must be below `next`. */
  add(cursor: number, key: Uint8Array): void {
    this.#entries.push({ cursor, key });
    this.bytes += key.length;
    if (this.length > 2 * this.#maxKeys || this.bytes > 2 * this.#maxBytes) this.#trim();
  }

  /** Drops the keys from a cursor on. */
  endAt(next: number): void {
    this.next = Math.min(this.next, next);
    this.#entries = this.#entries.filter(({ cursor }) => cursor < this.next);
    this.bytes = this.#entries.reduce((sum, { key }) => sum + key.length, 0);
  }

  /** Returns the page's keys in insertion order. */
  finish(): Uint8Array[] {
    this.#trim();
    return this.#entries.map(({ key }) => key);
  }

  /**
   * Drops the keys with the highest cursor values until the page is within its limits on key count and size. The keys
   * at the lowest page boundary are always kept, so that every page advances the scan.
   */
  #trim(): void {
    if (this.length <= this.#maxKeys && this.bytes <= this.#maxBytes) return;
    const sorted = this.#entries.toSorted((a, b) => a.cursor - b.cursor);
    const first = pageBoundaryOf(sorted[0]?.cursor ?? 0);
    let bytes = 0;
    const beyond = sorted.find(({ cursor, key }, at) => {
      bytes += key.length;
      return (at >= this.#maxKeys || bytes > this.#maxBytes) && pageBoundaryOf(cursor) !== first;
    });
    if (beyond !== undefined) this.endAt(pageBoundaryOf(beyond.cursor));
  }
}
