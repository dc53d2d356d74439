/**
 * The content of one file on a memory disk. Pages are allocated on first write, and missing pages read as zeros. The
 * space is freed when the file has no names and no open handles.
 */
import { DiskError } from '@torc/base/errors';

const PAGE_BYTES = 16 * 1024;

/** The capacity shared by all files of a disk. */
export class DiskCapacity {
  readonly #maxPages: number;
  #pages = 0;

  constructor(capacityBytes: number) {
    this.#maxPages = Math.floor(capacityBytes / PAGE_BYTES);
  }

  get freeBytes(): number {
    return (this.#maxPages - this.#pages) * PAGE_BYTES;
  }

  /** Counts one more page against the disk's capacity. Returns `false` if the disk is full. */
  allocatePage(): boolean {
    if (this.#pages >= this.#maxPages) return false;
    this.#pages += 1;
    return true;
  }

  freePages(pages: number): void {
    this.#pages -= pages;
  }
}

export class Inode {
  readonly #capacity: DiskCapacity;
  #pages: (Uint8Array | undefined)[] = [];
  #sizeBytes = 0;
  /** The number of hard links to this file. */
  #linkCount = 0;
  #openFiles = 0;

  constructor(capacity: DiskCapacity) {
    this.#capacity = capacity;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get linkCount(): number {
    return this.#linkCount;
  }

  addLink(): void {
    this.#linkCount += 1;
  }

  removeLink(): void {
    this.#linkCount -= 1;
    this.#dropUnused();
  }

  opened(): void {
    this.#openFiles += 1;
  }

  closed(): void {
    this.#openFiles -= 1;
    this.#dropUnused();
  }

  #dropUnused(): void {
    if (this.#linkCount + this.#openFiles === 0) this.#shrink(0);
  }

  read(into: Uint8Array, start: number, length: number, position: number): number {
    const count = Math.max(0, Math.min(length, this.#sizeBytes - position));
    for (let done = 0; done < count;) {
      const at = position + done;
      const within = at % PAGE_BYTES;
      const step = Math.min(count - done, PAGE_BYTES - within);
      const page = this.#pages[Math.floor(at / PAGE_BYTES)];
      if (page === undefined) into.fill(0, start + done, start + done + step);
      else into.set(page.subarray(within, within + step), start + done);
      done += step;
    }
    return count;
  }

  /** Returns the number of bytes written, which is less than `length` if the disk fills up. */
  write(path: string, from: Uint8Array, start: number, length: number, position: number): number {
    let done = 0;
    while (done < length) {
      const at = position + done;
      const within = at % PAGE_BYTES;
      const step = Math.min(length - done, PAGE_BYTES - within);
      const page = this.#writable(Math.floor(at / PAGE_BYTES));
      if (page === undefined) break;
      page.set(from.subarray(start + done, start + done + step), within);
      done += step;
    }
    if (done === 0) throw new DiskError('full', path, 'the memory disk is full');
    this.#sizeBytes = Math.max(this.#sizeBytes, position + done);
    return done;
  }

  truncate(sizeBytes: number): void {
    if (sizeBytes < this.#sizeBytes) this.#shrink(sizeBytes);
    this.#sizeBytes = sizeBytes;
  }

  #writable(index: number): Uint8Array | undefined {
    const page = this.#pages[index];
    if (page !== undefined) return page;
    if (!this.#capacity.allocatePage()) return undefined;
    while (this.#pages.length < index) this.#pages.push(undefined);
    const fresh = new Uint8Array(PAGE_BYTES);
    this.#pages[index] = fresh;
    return fresh;
  }

  /** Clears the bytes beyond the new end, so that they read as zeros if the file grows again. */
  #shrink(sizeBytes: number): void {
    const whole = Math.ceil(sizeBytes / PAGE_BYTES);
    const gone = this.#pages.splice(whole).filter((page) => page !== undefined).length;
    this.#capacity.freePages(gone);
    const within = sizeBytes % PAGE_BYTES;
    if (within > 0) this.#pages[whole - 1]?.fill(0, within);
  }
}
