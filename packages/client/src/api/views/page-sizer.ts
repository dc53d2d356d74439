/** Chooses the size of an iteration's pages. It is halved whenever a page exceeds the server's limit for a reply. */
import { TorcError } from '../errors.ts';

/** The number of values that an iteration requests at once. Published in `docs/reference/limits.md`. */
const PAGE_VALUES = 256;

export class PageSizer {
  #count = PAGE_VALUES;

  async fetch<T>(page: (count: number) => Promise<T>): Promise<T> {
    for (; ; this.#count >>>= 1) {
      try {
        return await page(this.#count);
      } catch (error) {
        if (this.#count === 1 || !(error instanceof TorcError && error.code === 'invalid')) throw error;
      }
    }
  }
}
