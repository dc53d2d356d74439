/**
 * The unchanged pages that a collection has read last. A command with many lookups, such as HMGET or HSET, then asks
 * its store for each page once. That also keeps it from counting as a long run only because it visits few pages often.
 */
import type { ByteRange } from '@torc/base/byte-range';

const SLOTS = 1024;

/** Larger pages hold single values, which are rarely read twice. */
const MAX_PAGE_BYTES = 2048;

export class RecentPages {
  readonly #numbers = new Array<number>(SLOTS).fill(-1);
  readonly #pages = new Array<ByteRange | undefined>(SLOTS).fill(undefined);

  get(number: number): ByteRange | undefined {
    const slot = number & (SLOTS - 1);
    return this.#numbers[slot] === number ? this.#pages[slot] : undefined;
  }

  add(number: number, page: ByteRange): void {
    if (page.length > MAX_PAGE_BYTES) return;
    const slot = number & (SLOTS - 1);
    this.#numbers[slot] = number;
    this.#pages[slot] = page;
  }

  forget(number: number): void {
    const slot = number & (SLOTS - 1);
    if (this.#numbers[slot] === number) this.#pages[slot] = undefined;
  }
}
