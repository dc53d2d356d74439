/**
 * The bytes of one file, in copy-on-write pages.
 *
 * 1. A page that two images share is never written in place: `share` marks it, and a marked page is copied first. So a
 *    sync, a snapshot or a restart copies only one reference per page.
 * 2. A missing page is all zeros. In a durable image, bytes at and past the file's size are arbitrary; the size decides
 *    which bytes can be read.
 *
 * Caveat: callers must not write to a page that `page` returns.
 */
export const PAGE_BYTES = 4096;
export const SECTOR_BYTES = 512;
export const SECTORS_PER_PAGE: number = PAGE_BYTES / SECTOR_BYTES;
/** The mask that selects every sector of a page. */
export const ALL_SECTORS_MASK = 0xff;

export class CopyOnWritePages {
  readonly #pages: (Uint8Array | undefined)[] = [];
  /** True for each page that another copy of the file may share. */
  readonly #shared: boolean[] = [];

  count(): number {
    return this.#pages.length;
  }

  page(index: number): Uint8Array | undefined {
    return this.#pages[index];
  }

  /** Returns a page for use by another copy of the file, and marks it copy-on-write. */
  share(index: number): Uint8Array | undefined {
    if (index < this.#shared.length) this.#shared[index] = true;
    return this.#pages[index];
  }

  /** Installs a page that is shared with another copy of the file. */
  adopt(index: number, page: Uint8Array | undefined): void {
    // Fill any gap first, because V8 turns sparse arrays into slow dictionaries.
    while (this.#pages.length < index) {
      this.#pages.push(undefined);
      this.#shared.push(false);
    }
    this.#pages[index] = page;
    this.#shared[index] = true;
  }

  clone(): CopyOnWritePages {
    const copy = new CopyOnWritePages();
    for (let index = 0; index < this.#pages.length; index++) copy.adopt(index, this.share(index));
    return copy;
  }

  /** Returns a page that may be written in place, copying it first if it is shared. */
  writable(index: number): Uint8Array {
    let page = this.#pages[index];
    if (page === undefined) {
      page = new Uint8Array(PAGE_BYTES);
    } else if (this.#shared[index] === true) {
      page = page.slice();
    } else {
      return page;
    }
    this.adopt(index, page);
    this.#shared[index] = false;
    return page;
  }

  read(into: Uint8Array, start: number, length: number, position: number): void {
    let done = 0;
    while (done < length) {
      const at = position + done;
      const index = Math.floor(at / PAGE_BYTES);
      const within = at % PAGE_BYTES;
      const step = Math.min(length - done, PAGE_BYTES - within);
      const page = this.#pages[index];
      const target = start + done;
      if (page === undefined) into.fill(0, target, target + step);
      else into.set(page.subarray(within, within + step), target);
      done += step;
    }
  }

  write(from: Uint8Array, start: number, length: number, position: number): void {
    let done = 0;
    while (done < length) {
      const at = position + done;
      const index = Math.floor(at / PAGE_BYTES);
      const within = at % PAGE_BYTES;
      const step = Math.min(length - done, PAGE_BYTES - within);
      this.writable(index).set(from.subarray(start + done, start + done + step), within);
      done += step;
    }
  }

  /** Zeroes all bytes at and past `sizeBytes`. */
  cut(sizeBytes: number): void {
    const whole = Math.ceil(sizeBytes / PAGE_BYTES);
    if (this.#pages.length > whole) {
      this.#pages.length = whole;
      this.#shared.length = whole;
    }
    const within = sizeBytes % PAGE_BYTES;
    const last = whole - 1;
    if (within > 0 && this.#pages[last] !== undefined) this.writable(last).fill(0, within);
  }

  /**
   * Copies the sectors selected by `mask` from the page `from` into the page at `index`. If `from` is undefined, those
   * sectors are zeroed.
   */
  copySectors(index: number, mask: number, from: Uint8Array | undefined): void {
    if (mask === 0) return;
    const page = this.writable(index);
    for (let sector = 0; sector < SECTORS_PER_PAGE; sector++) {
      if ((mask & (1 << sector)) === 0) continue;
      const at = sector * SECTOR_BYTES;
      if (from === undefined) page.fill(0, at, at + SECTOR_BYTES);
      else page.set(from.subarray(at, at + SECTOR_BYTES), at);
    }
  }
}
