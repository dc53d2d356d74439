/**
 * A disk wrapper that reads from another disk and discards all changes. It lets log recovery, which creates a new
 * segment, run on a directory that must not be modified.
 */
import type { Disk, DiskFile } from '@torc/base/ports/disk';

export class WriteDiscardingDisk implements Disk {
  readonly #disk: Disk;
  readonly #created = new Set<string>();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  open(path: string): DiskFile {
    return this.#created.has(path) ? scratchFile(path) : this.#disk.open(path);
  }

  create(path: string): DiskFile {
    this.#created.add(path);
    return scratchFile(path);
  }

  freeBytes(): number {
    return this.#disk.freeBytes();
  }

  list(directory: string): string[] {
    return this.#disk.list(directory);
  }

  rename(): void {}

  link(): void {}

  remove(): void {}

  makeDirectory(): void {}

  syncDirectory(): void {}

  syncDirectoryLater(): Promise<void> {
    return Promise.resolve();
  }
}

function scratchFile(path: string): DiskFile {
  return {
    path,
    sizeBytes: () => 0,
    linkCount: () => 1,
    readNow: () => 0,
    readLater: () => Promise.resolve(0),
    writeNow: (_from, _start, length) => length,
    writeLater: (_from, _start, length) => Promise.resolve(length),
    syncNow() {},
    syncLater: () => Promise.resolve(),
    truncate() {},
    close() {},
  };
}
