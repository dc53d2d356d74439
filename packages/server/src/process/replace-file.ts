/** Atomically replaces a file outside the data directory. A reader sees either the old content or the new. */
import { statSync } from 'node:fs';
import { open, realpath, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import process from 'node:process';
import { copyOwnerAndMode, OWNER_ONLY_FILE_MODE } from './file-access.ts';
import { syncDirectoryAsync } from './sync-directory.ts';

/**
 * Resolves when the content is durable. Follows a symbolic link. An existing file keeps its mode and owner; a new one
 * gets `newMode`. Rejects with a system error.
 */
export async function replaceFile(path: string, content: string | Uint8Array, newMode: number): Promise<void> {
  const target = await realpath(path).catch(() => path);
  const temporary = `${target}.${process.pid}.tmp`;
  const replaced = statSync(target, { throwIfNoEntry: false });
  await rm(temporary, { force: true });
  const file = await open(temporary, 'wx', replaced === undefined ? newMode : OWNER_ONLY_FILE_MODE);
  try {
    if (replaced !== undefined) copyOwnerAndMode(replaced, file.fd);
    await file.writeFile(content);
    await file.sync();
    await rename(temporary, target);
  } finally {
    await file.close();
    await rm(temporary, { force: true });
  }
  await syncDirectoryAsync(dirname(target));
}
