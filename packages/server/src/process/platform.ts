/** The operating systems on which Torc opens a data directory. Clients and in-memory rings run anywhere. */
import process from 'node:process';
import { DiskError } from '@torc/base/errors';

/** WSL reports `linux`. Durability needs POSIX renames, hard links and directory syncs, and is not tested elsewhere. */
const SUPPORTED: readonly NodeJS.Platform[] = ['linux', 'darwin'];

export function requireSupportedPlatform(directory: string): void {
  const { platform } = process;
  if (SUPPORTED.includes(platform)) return;
  const problem = platform === 'win32' ? 'not on Windows itself: run it inside WSL' : `not on ${platform}`;
  throw new DiskError('io', directory, `Torc stores data on Linux, macOS and WSL, ${problem}`);
}
