/**
 * A small file that is replaced whole: a crash leaves the old one or the new one, durably, never a mixture.
 *
 * As `small-file.ts`, for a node that serves: no write or sync holds the event loop. Saves take their turn; one that
 * comes while another waits replaces it, and both settle together.
 */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { readSmallFile, removeIfThere } from './small-file.ts';

const TEMPORARY_SUFFIX = '.new';

interface Waiting {
  readonly bytes: Uint8Array;
  readonly done: Promise<void>;
}

export class AtomicFile {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly path: string;
  #running: Promise<void> | undefined;
  #waiting: Waiting | undefined;

  /** The directory is made when it is missing. */
  constructor(disk: Disk, directory: string, name: string) {
    this.#disk = disk;
    this.#directory = directory;
    this.path = `${directory}/${name}`;
  }

  /** `undefined`: it was never saved, or was removed. */
  read(): Uint8Array | undefined {
    return readSmallFile(this.#disk, this.path, Infinity);
  }

  /** Settles when the bytes, or newer ones, are durable. `DiskError`: the file is as it was, or already the new one. */
  save(bytes: Uint8Array): Promise<void> {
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

  async #runAfter(before: Promise<void>): Promise<void> {
    await Promise.allSettled([before]);
    const { bytes } = this.#waiting as Waiting;
    this.#waiting = undefined;
    return this.#run(bytes);
  }

  /** Whether there was one. Durable when it returns. */
  remove(): boolean {
    if (!removeIfThere(this.#disk, this.path)) return false;
    this.#disk.syncDirectory(this.#directory);
    return true;
  }

  #run(bytes: Uint8Array): Promise<void> {
    const running = this.#write(bytes).finally(() => {
      if (this.#running === running) this.#running = undefined;
    });
    this.#running = running;
    return running;
  }

  async #write(bytes: Uint8Array): Promise<void> {
    const disk = this.#disk;
    const temporary = this.path + TEMPORARY_SUFFIX;
    disk.makeDirectory(this.#directory);
    removeIfThere(disk, temporary);
    const file = disk.create(temporary);
    try {
      for (let at = 0; at < bytes.length; ) {
        const written = await file.writeLater(bytes, at, bytes.length - at, at);
        if (written === 0) throw new DiskError('io', temporary, 'nothing was written');
        at += written;
      }
      await file.syncLater();
    } finally {
      file.close();
    }
    disk.rename(temporary, this.path);
    await disk.syncDirectoryLater(this.#directory);
    await disk.syncDirectoryLater('');
  }
}
