/**
 * A small file (`small-file.ts`) with concurrent writers. Saves run one at a time. A new save replaces one that is
 * still queued, and both settle together.
 */
import type { Disk } from '@torc/base/ports/disk';
import { parentOf } from '@torc/base/ports/disk-path';
import { readSmallFile, removeIfExists, replaceSmallFile } from './small-file.ts';

interface Waiting {
  readonly bytes: Uint8Array;
  readonly done: Promise<void>;
}

export class AtomicFile {
  readonly #disk: Disk;
  readonly path: string;
  #running: Promise<void> | undefined;
  #waiting: Waiting | undefined;
  #isClosed = false;

  constructor(disk: Disk, path: string) {
    this.#disk = disk;
    this.path = path;
  }

  /** Returns the file's content, or `undefined` if the file does not exist. */
  read(): Uint8Array | undefined {
    return readSmallFile(this.#disk, this.path, Infinity);
  }

  /**
   * Resolves when these or newer bytes are durable. After a `DiskError` the file has either the old or the new content.
   */
  save(bytes: Uint8Array): Promise<void> {
    if (this.#isClosed) return new Promise(() => {});
    const waiting = this.#waiting;
    if (waiting !== undefined) {
      this.#waiting = { bytes, done: waiting.done };
      return waiting.done;
    }
    if (this.#running === undefined) return this.#run(bytes);
    const done = this.#runAfter(this.#running);
    this.#waiting = { bytes, done };
    return done;
  }

  /** Resolves when the saves so far have ended. Later ones write nothing and never settle, as after a crash. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled([this.#waiting?.done ?? this.#running]);
  }

  async #runAfter(before: Promise<void>): Promise<void> {
    await Promise.allSettled([before]);
    const { bytes } = this.#waiting as Waiting;
    this.#waiting = undefined;
    return this.#run(bytes);
  }

  /** Durably removes the file. Returns whether it existed. */
  remove(): boolean {
    if (!removeIfExists(this.#disk, this.path)) return false;
    this.#disk.syncDirectory(parentOf(this.path));
    return true;
  }

  #run(bytes: Uint8Array): Promise<void> {
    const running = replaceSmallFile(this.#disk, this.path, bytes).finally(() => {
      if (this.#running === running) this.#running = undefined;
    });
    this.#running = running;
    return running;
  }
}
