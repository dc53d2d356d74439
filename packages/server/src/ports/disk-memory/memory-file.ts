/**
 * An open file of an in-memory disk. Asynchronous operations run in call order in a later event-loop turn, and `close`
 * waits for them to finish.
 */
import { InvariantError } from '@torc/base/assert';
import type { DiskFile } from '@torc/base/ports/disk';
import { nextTurn } from '../real-timers.ts';
import type { Inode } from './inode.ts';

export class MemoryFile implements DiskFile {
  readonly path: string;
  readonly #inode: Inode;
  #isClosed = false;
  #pendingCalls = 0;

  constructor(path: string, inode: Inode) {
    this.path = path;
    this.#inode = inode;
    inode.opened();
  }

  sizeBytes(): number {
    this.#requireOpen();
    return this.#inode.sizeBytes;
  }

  linkCount(): number {
    this.#requireOpen();
    return this.#inode.linkCount;
  }

  readNow(into: Uint8Array, start: number, length: number, position: number): number {
    this.#requireRange(into, start, length, position, 0);
    return this.#inode.read(into, start, length, position);
  }

  readLater(into: Uint8Array, start: number, length: number, position: number): Promise<number> {
    this.#requireRange(into, start, length, position, 0);
    return this.#later(() => this.#inode.read(into, start, length, position));
  }

  writeNow(from: Uint8Array, start: number, length: number, position: number): number {
    this.#requireRange(from, start, length, position, 1);
    return this.#inode.write(this.path, from, start, length, position);
  }

  writeLater(from: Uint8Array, start: number, length: number, position: number): Promise<number> {
    this.#requireRange(from, start, length, position, 1);
    return this.#later(() => this.#inode.write(this.path, from, start, length, position));
  }

  syncNow(): void {
    this.#requireOpen();
  }

  syncLater(): Promise<void> {
    this.#requireOpen();
    return this.#later(() => undefined);
  }

  truncate(sizeBytes: number): void {
    this.#requireOpen();
    if (!Number.isSafeInteger(sizeBytes) || sizeBytes < 0)
      throw new InvariantError(`cannot truncate to ${sizeBytes} bytes`);
    this.#inode.truncate(sizeBytes);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#pendingCalls === 0) this.#inode.closed();
  }

  async #later<T>(work: () => T): Promise<T> {
    this.#pendingCalls += 1;
    await nextTurn();
    try {
      return work();
    } finally {
      this.#pendingCalls -= 1;
      if (this.#isClosed && this.#pendingCalls === 0) this.#inode.closed();
    }
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new InvariantError(`${this.path}: used after close`);
  }

  #requireRange(buffer: Uint8Array, start: number, length: number, position: number, minLength: number): void {
    this.#requireOpen();
    const isInside = start >= 0 && length >= minLength && start + length <= buffer.length;
    if (isInside && Number.isSafeInteger(position) && position >= 0) return;
    throw new InvariantError(
      `${this.path}: invalid range: ${length} bytes at offset ${start} of a ${buffer.length}-byte buffer, at file position ${position}`,
    );
  }
}
