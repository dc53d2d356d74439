/**
 * A disk that can be taken away from its user, as a process is that is killed: from then on nothing of it reaches the files.
 *
 * 1. Before the fence falls every call passes through unchanged.
 * 2. After it `…Now` calls and calls without a twin throw `io`, and `…Later` calls never settle: who waited is gone.
 * 3. `fall` settles when what was under way has ended and every file is closed: then somebody else may have the disk.
 */
import { DiskError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';

export class FencedDisk implements Disk {
  readonly #disk: Disk;
  readonly #files = new Set<FencedFile>();
  readonly #underWay = new Set<Promise<unknown>>();
  #hasFallen = false;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  open(path: string): DiskFile {
    return this.#file(path, () => this.#disk.open(path));
  }

  create(path: string): DiskFile {
    return this.#file(path, () => this.#disk.create(path));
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

  async fall(): Promise<void> {
    this.#hasFallen = true;
    while (this.#underWay.size > 0) await Promise.allSettled(this.#underWay);
    for (const file of this.#files) file.letGo();
  }

  now<T>(path: string, call: () => T): T {
    if (this.#hasFallen) throw new DiskError('io', path, 'the node was killed');
    return call();
  }

  later<T>(call: () => Promise<T>): Promise<T> {
    if (this.#hasFallen) return new Promise(() => {});
    const work = call();
    const ended: Promise<unknown> = work.then(
      () => this.#underWay.delete(ended),
      () => this.#underWay.delete(ended),
    );
    this.#underWay.add(ended);
    return new Promise((resolve, reject) => {
      work.then(
        (value) => {
          if (!this.#hasFallen) resolve(value);
        },
        (error: unknown) => {
          if (!this.#hasFallen) reject(error);
        },
      );
    });
  }

  closed(file: FencedFile): void {
    this.#files.delete(file);
  }

  #file(path: string, open: () => DiskFile): DiskFile {
    const file = new FencedFile(this, this.now(path, open));
    this.#files.add(file);
    return file;
  }
}

class FencedFile implements DiskFile {
  readonly path: string;
  readonly #disk: FencedDisk;
  readonly #file: DiskFile;

  constructor(disk: FencedDisk, file: DiskFile) {
    this.path = file.path;
    this.#disk = disk;
    this.#file = file;
  }

  sizeBytes(): number {
    return this.#disk.now(this.path, () => this.#file.sizeBytes());
  }

  nameCount(): number {
    return this.#disk.now(this.path, () => this.#file.nameCount());
  }

  readNow(into: Uint8Array, start: number, length: number, position: number): number {
    return this.#disk.now(this.path, () => this.#file.readNow(into, start, length, position));
  }

  readLater(into: Uint8Array, start: number, length: number, position: number): Promise<number> {
    return this.#disk.later(() => this.#file.readLater(into, start, length, position));
  }

  writeNow(from: Uint8Array, start: number, length: number, position: number): number {
    return this.#disk.now(this.path, () => this.#file.writeNow(from, start, length, position));
  }

  writeLater(from: Uint8Array, start: number, length: number, position: number): Promise<number> {
    return this.#disk.later(() => this.#file.writeLater(from, start, length, position));
  }

  syncNow(): void {
    this.#disk.now(this.path, () => this.#file.syncNow());
  }

  syncLater(): Promise<void> {
    return this.#disk.later(() => this.#file.syncLater());
  }

  truncate(sizeBytes: number): void {
    this.#disk.now(this.path, () => this.#file.truncate(sizeBytes));
  }

  close(): void {
    this.letGo();
    this.#disk.closed(this);
  }

  letGo(): void {
    this.#file.close();
  }
}
