/** The room that a directory takes on the disk, as `du` counts it. It looks at each file: for people who ask, not for a hot path. */
import { existsSync, lstatSync, readdirSync, type Stats } from 'node:fs';
import { join } from 'node:path';

const BLOCK_BYTES = 512;

export function diskUse(directory: string): number {
  if (!existsSync(directory)) return 0;
  let bytes = 0;
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    // A file may go while its neighbours are looked at.
    const stats: Stats | undefined = lstatSync(join(directory, name), { throwIfNoEntry: false });
    if (stats?.isFile() === true) bytes += stats.blocks * BLOCK_BYTES;
  }
  return bytes;
}
