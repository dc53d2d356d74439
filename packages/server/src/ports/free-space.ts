/**
 * The free space of a file system. Linux counts its blocks in fragments (`frsize`), and reports the preferred size of a
 * transfer as `bsize`. The two differ on virtiofs and other FUSE mounts, by a factor of up to 256.
 */
import { spawnSync } from 'node:child_process';
import fs, { type StatsFs } from 'node:fs';
import process from 'node:process';

/** A `bsize` up to this is the block size of a local file system, not a transfer size. */
const PAGE_BYTES = 4096;
const STAT_TIMEOUT_MS = 2000;

export class FreeSpace {
  readonly #directory: string;
  #fragmentBytes: number | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Bytes available to this user; infinite where the file system does not say. Throws the errors of `statfs`. */
  bytes(): number {
    const { blocks, bavail, bsize, frsize }: StatsFs & { frsize?: number } = fs.statfsSync(this.#directory);
    if (blocks === 0) return Number.POSITIVE_INFINITY;
    this.#fragmentBytes ??= frsize || this.#askStat(bsize) || bsize;
    return bavail * this.#fragmentBytes;
  }

  /** Older versions of Node do not report `frsize`, but `stat` of coreutils and BusyBox does. 0: unknown or not needed. */
  #askStat(bsize: number): number {
    if (process.platform !== 'linux' || bsize <= PAGE_BYTES) return 0;
    const options = { encoding: 'utf8', timeout: STAT_TIMEOUT_MS } as const;
    const { status, stdout } = spawnSync('stat', ['-f', '-c', '%S', this.#directory], options);
    return status === 0 ? Number(stdout) : 0;
  }
}
