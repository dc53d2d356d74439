/** Stores backups in a directory. Only their owner may read them, because they contain data and password hashes. */
import { mkdir, open, readdir, readFile, rename, rmdir, stat, unlink } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { diskLimitOfSystemError } from '@torc/server/ports/disk-fs-file';
import { errorCodeOf } from '@torc/server/process/error-code';
import { syncDirectoryAsync } from '@torc/server/process/sync-directory';
import { sumBy } from '../sum-by.ts';
import { BackupError } from './backup-error.ts';
import type { BackupTargetFileInfo, BackupTarget } from './target.ts';

export class DirectoryTarget implements BackupTarget {
  readonly location: string;
  readonly #root: string;

  constructor(location: string) {
    this.location = location;
    this.#root = resolve(location);
  }

  list(folders: RegExp): Promise<BackupTargetFileInfo[]> {
    return this.#attempt('list', '', async () => {
      const files: BackupTargetFileInfo[] = [];
      for (const folder of (await unlessMissing(readdir(this.#root))) ?? []) {
        if (!folders.test(folder)) continue;
        for (const file of (await unlessMissing(readdir(join(this.#root, folder)))) ?? []) {
          const found = await unlessMissing(stat(join(this.#root, folder, file)));
          if (found?.isFile())
            files.push({ name: `${folder}/${file}`, sizeBytes: found.size, modifiedMs: found.mtimeMs });
        }
      }
      return files;
    });
  }

  get(name: string): Promise<Uint8Array | undefined> {
    return this.#attempt('read', name, (path) => unlessMissing(readFile(path)));
  }

  put(name: string, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#attempt('write', name, async (path) => {
      try {
        await makeDirectory(dirname(path));
        await writeDurably(`${path}.tmp`, chunks);
        await rename(`${path}.tmp`, path);
      } catch (error) {
        // A leftover would look like a running backup, and keep `prune` from freeing a full disk.
        await Promise.allSettled([this.delete(`${name}.tmp`)]);
        throw error;
      }
      await syncDirectoryAsync(dirname(path));
    });
  }

  delete(name: string): Promise<void> {
    return this.#attempt('delete', name, async (path) => {
      await unlessMissing(unlink(path));
      await unlessMissing(syncDirectoryAsync(dirname(path)));
      await rmdir(dirname(path)).catch((error: unknown) => {
        if (!['ENOTEMPTY', 'EEXIST', 'ENOENT'].includes(errorCodeOf(error))) throw error;
      });
    });
  }

  async #attempt<T>(verb: string, name: string, work: (path: string) => Promise<T>): Promise<T> {
    try {
      return await work(join(this.#root, name));
    } catch (error) {
      if (errorCodeOf(error) === '') throw error;
      const advice = ['ENOSPC', 'EDQUOT'].includes(errorCodeOf(error))
        ? '; free space, with torc backup prune for example'
        : '';
      const problem = [(error as Error).message, diskLimitOfSystemError(error) ?? []].flat().join('; ');
      throw new BackupError(`cannot ${verb} ${join(this.location, name)}: ${problem}${advice}`);
    }
  }
}

async function writeDurably(path: string, chunks: readonly Uint8Array[]): Promise<void> {
  const file = await open(path, 'w', 0o600);
  try {
    const { bytesWritten } = await file.writev([...chunks]);
    // `writev` stops without an error when the disk becomes full. Writing the rest reports the cause.
    if (bytesWritten < sumBy(chunks, ({ length }) => length)) {
      await file.writeFile(Buffer.concat(chunks).subarray(bytesWritten));
    }
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Creates a directory and its parents durably. */
async function makeDirectory(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true, mode: 0o700 });
  if (first === undefined) return;
  for (let made = path; made !== dirname(first); made = dirname(made)) await syncDirectoryAsync(dirname(made));
}

function unlessMissing<T>(work: Promise<T>): Promise<T | undefined> {
  return work.catch((error: unknown) => {
    if (errorCodeOf(error) !== 'ENOENT') throw error;
    return undefined;
  });
}
