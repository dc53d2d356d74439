/**
 * Holds at most one new buffer, and makes its pages resident a few at a time. The first write to 16 MiB of new memory
 * can take 70 ms on a virtual machine, and a command that copies a value twice would spend that twice in one turn.
 */
const PAGE_BYTES = 4096;

export class PrefaultedBuffer<T extends ArrayBufferLike> {
  #bytes: Uint8Array<T> | undefined;
  #residentBytes = 0;
  #isWanted = false;

  /** 0 if there is no buffer. */
  get capacity(): number {
    return this.#bytes?.length ?? 0;
  }

  /** Whether the buffer has at least `length` bytes, and would not waste more than a quarter of that. */
  #fits(length: number): boolean {
    const { capacity } = this;
    return capacity >= length && capacity <= 1.25 * length;
  }

  /** Sets a new buffer, or none, and returns the previous one. */
  replace(buffer: T | undefined): T | undefined {
    const previous = this.#bytes?.buffer;
    this.#bytes = buffer && new Uint8Array(buffer);
    this.#residentBytes = 0;
    return previous;
  }

  /** Makes the next `sizeBytes` of the buffer resident, if it suits an input of `length` bytes. It stays zeroed. */
  advance(length: number, sizeBytes: number): void {
    const bytes = this.#bytes;
    if (bytes === undefined || !this.#fits(length)) return;
    this.#isWanted = true;
    const end = Math.min(bytes.length, this.#residentBytes + sizeBytes);
    for (; this.#residentBytes < end; this.#residentBytes += PAGE_BYTES) bytes[this.#residentBytes] = 0;
  }

  take(length: number): T | undefined {
    return this.#fits(length) ? this.replace(undefined) : undefined;
  }

  /** Removes and returns the buffer, unless a suitable input has been arriving since the previous call. */
  takeIfIdle(): T | undefined {
    const isIdle = !this.#isWanted;
    this.#isWanted = false;
    return isIdle ? this.replace(undefined) : undefined;
  }
}
