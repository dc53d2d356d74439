/**
 * Atomically replaces a file that a user has named. A reader sees either the old content or the new. A symbolic link is
 * followed, even if its target is missing, and an existing file keeps its mode and owner. Failures are system errors.
 */
import { statSync } from 'node:fs';
import { type FileHandle, open, readlink, realpath, rename, rm } from 'node:fs/promises';
import { dirname, isAbsolute } from 'node:path';
import process from 'node:process';
import { copyOwnerAndMode, OWNER_ONLY_FILE_MODE } from './file-access.ts';
import { syncDirectoryAsync } from './sync-directory.ts';

export interface Replacement {
  readonly handle: FileHandle;
  readonly temporaryPath: string;
  /** Makes the content durable under the final name. */
  commit(): Promise<void>;
  /** Deletes the content unless it has been committed. */
  close(): Promise<void>;
}

/** Resolves when the content is durable. */
export async function replaceFile(
  path: string,
  content: string | Uint8Array,
  newMode: number,
  suffix: string = `.${process.pid}.tmp`,
): Promise<void> {
  const file = await openReplacement(path, newMode, suffix);
  try {
    await file.handle.writeFile(content);
    await file.commit();
  } finally {
    await file.close();
  }
}

/** `newMode` applies if the file is new. The temporary file has the target's name and `suffix`. */
export async function openReplacement(path: string, newMode: number, suffix: string): Promise<Replacement> {
  // This also fails for a loop of links, and for a link that the system forbids this user to follow.
  const replaced = statSync(path, { throwIfNoEntry: false });
  if (replaced?.isFile() === false) throw Object.assign(new Error(`${path} is not a regular file`), { code: 'EINVAL' });
  const target = await targetOf(path);
  const temporaryPath = target + suffix;
  await rm(temporaryPath, { force: true });
  const handle = await open(temporaryPath, 'wx', replaced === undefined ? newMode : OWNER_ONLY_FILE_MODE);
  return {
    handle,
    temporaryPath,
    async commit() {
      if (replaced !== undefined) copyOwnerAndMode(replaced, handle.fd);
      await handle.sync();
      await rename(temporaryPath, target);
      if (process.platform !== 'win32') await syncDirectoryAsync(dirname(target));
    },
    async close() {
      await handle.close();
      await rm(temporaryPath, { force: true });
    },
  };
}

async function targetOf(path: string): Promise<string> {
  const link = await readlink(path).catch(() => undefined);
  // `join` would resolve `..` without regard to the links before it.
  return link === undefined ? path : targetOf(isAbsolute(link) ? link : `${await realpath(dirname(path))}/${link}`);
}
