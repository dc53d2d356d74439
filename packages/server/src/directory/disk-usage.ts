/** The disk space used by a directory, as `du` counts it. It examines every file, so do not call it on a hot path. */
import { existsSync, lstatSync, readdirSync, type Stats } from 'node:fs';
import { join } from 'node:path';

const BLOCK_BYTES = 512;

export function diskUsageBytes(directory: string): number {
  if (!existsSync(directory)) return 0;
  let bytes = 0;
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    // A file may be deleted during the scan.
    const stats: Stats | undefined = lstatSync(join(directory, name), { throwIfNoEntry: false });
    if (stats?.isFile() === true) bytes += stats.blocks * BLOCK_BYTES;
  }
  return bytes;
}
