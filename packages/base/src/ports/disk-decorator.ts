/**
 * Base class for disk decorators. Calls on the disk and its files pass through two hooks that a subclass implements:
 * `now` for synchronous calls and `later` for asynchronous ones.
 */
import type { CreateOptions, Disk, DiskFile } from './disk.ts';

export abstract class DiskDecorator implements Disk {
  readonly #disk: Disk;
  /** Files of the inner disk that were opened through this wrapper and are still open. */
  protected readonly openFiles: Set<DiskFile> = new Set();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  protected abstract now<T>(path: string, call: () => T): T;

  protected abstract later<T>(call: () => Promise<T>): Promise<T>;

  open(path: string): DiskFile {
    return this.#file(path, () => this.#disk.open(path));
  }

  create(path: string, options?: CreateOptions): DiskFile {
    return this.#file(path, () => this.#disk.create(path, options));
  }

  freeBytes(): number {
    return this.now('', () => this.#disk.freeBytes());
  }

  list(directory: string): string[] {
    return this.now(directory, () => this.#disk.list(directory));
  }

  rename(from: string, to: string): void {
    this.now(from, () => this.#disk.rename(from, to));
  }

  link(from: string, to: string): void {
    this.now(from, () => this.#disk.link(from, to));
  }

  remove(path: string): void {
    this.now(path, () => this.#disk.remove(path));
  }

  makeDirectory(path: string): void {
    this.now(path, () => this.#disk.makeDirectory(path));
  }

  syncDirectory(path: string): void {
    this.now(path, () => this.#disk.syncDirectory(path));
  }

  syncDirectoryLater(path: string): Promise<void> {
    return this.later(() => this.#disk.syncDirectoryLater(path));
  }

  #file(path: string, open: () => DiskFile): DiskFile {
    const file = this.now(path, open);
    this.openFiles.add(file);
    return {
      path: file.path,
      sizeBytes: () => this.now(path, () => file.sizeBytes()),
      linkCount: () => this.now(path, () => file.linkCount()),
      readNow: (...range) => this.now(path, () => file.readNow(...range)),
      readLater: (...range) => this.later(() => file.readLater(...range)),
      writeNow: (...range) => this.now(path, () => file.writeNow(...range)),
      writeLater: (...range) => this.later(() => file.writeLater(...range)),
      syncNow: () => this.now(path, () => file.syncNow()),
      syncLater: () => this.later(() => file.syncLater()),
      truncate: (sizeBytes) => this.now(path, () => file.truncate(sizeBytes)),
      close: () => {
        file.close();
        this.openFiles.delete(file);
      },
    };
  }
}
