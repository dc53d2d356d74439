/**
 * A read-only `Disk` for examining a data directory. Every modifying operation throws, and a missing directory is an
 * error instead of being created.
 */
import { closeSync, constants, fstatSync, openSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { DiskError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { checkPath } from '@torc/base/ports/disk-path';
import { systemErrorToDiskError, FsFile, withDiskErrors } from '@torc/server/ports/disk-fs-file';
import { ReadOnlyDiskError } from '@torc/server/directory/directory-check';

export class ReadOnlyDisk implements Disk {
  readonly #root: string;

  /** Throws a `DiskError` if `root` is not a directory. */
  constructor(root: string) {
    this.#root = resolve(root);
    let isDirectory: boolean;
    try {
      isDirectory = statSync(this.#root).isDirectory();
    } catch (error: unknown) {
      const { code, message } = systemErrorToDiskError(error, root);
      throw code === 'missing'
        ? new DiskError('missing', root, 'there is no such directory')
        : new DiskError(code, root, message);
    }
    if (!isDirectory) throw new DiskError('io', root, 'this is not a directory');
  }

  open(path: string): DiskFile {
    try {
      const descriptor = openSync(join(this.#root, checkPath(path)), constants.O_RDONLY | constants.O_NONBLOCK);
      if (fstatSync(descriptor).isFile()) return new FsFile(path, descriptor);
      closeSync(descriptor);
    } catch (error: unknown) {
      throw systemErrorToDiskError(error, path);
    }
    throw new DiskError('io', path, 'this is not a file');
  }

  freeBytes(): number {
    return 0;
  }

  list(directory: string): string[] {
    return withDiskErrors(directory, () => readdirSync(join(this.#root, checkPath(directory))).sort());
  }

  readonly create: typeof refuse = refuse;
  readonly rename: typeof refuse = refuse;
  readonly link: typeof refuse = refuse;
  readonly remove: typeof refuse = refuse;
  readonly makeDirectory: typeof refuse = refuse;
  readonly syncDirectory: typeof refuse = refuse;
  readonly syncDirectoryLater: typeof refuse = refuse;
}

function refuse(path: string): never {
  throw new ReadOnlyDiskError('io', path, 'this command opened the directory read-only, and cannot write to it');
}
