/**
 * Implements the `Disk` interface on a directory of the real file system. Methods whose names end in `Now` block. Those
 * whose names end in `Later` are asynchronous, and run in any order on libuv's thread pool (four threads by default).
 *
 * 1. System errors become `DiskError`s with paths relative to the root. An error without an errno is a bug, and is
 *    rethrown.
 * 2. If the file system returns fewer bytes than requested, the read is continued. A short result therefore always
 *    means the end of the file.
 * 3. A descriptor is closed only when no call on it is pending, because its number could be reused immediately.
 * 4. New files and directories are accessible to their owner only, so copies of them are private too.
 *
 * Limits: `fdatasync` is trusted, so a drive that lies about flushing its cache loses acknowledged writes. Where
 * directories cannot be synced, as in folders shared with a virtual machine, a power loss on the host may undo the
 * creation or renaming of a file.
 */
import process from 'node:process';
import fs from 'node:fs';
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  constants,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  type Stats,
  statSync,
  unlinkSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { CreateOptions, Disk, DiskFile } from '@torc/base/ports/disk';
import { checkPath } from '@torc/base/ports/disk-path';
import { TASK } from '@torc/base/ports/task-timer';
import { errorCodeOf } from '../process/error-code.ts';
import { copyOwnerAndMode, OWNER_ONLY_DIRECTORY_MODE, OWNER_ONLY_FILE_MODE } from '../process/file-access.ts';
import {
  systemErrorToDiskError,
  hardLinkErrorToDiskError,
  type DiskCallClock,
  FsFile,
  UNTIMED,
  withDiskErrors,
} from './disk-fs-file.ts';
import { refillSpareDescriptors, retryOpenWithSpareDescriptors } from '../process/spare-descriptors.ts';
import { syncDirectory, syncDirectoryAsync } from '../process/sync-directory.ts';

const CREATE = constants.O_RDWR | constants.O_CREAT | constants.O_EXCL;

/**
 * If `statfs` reports a `bsize` up to this, it is taken as the real block size. A larger one may be only the preferred
 * I/O size.
 */
const PAGE_BYTES = 4096;
const STAT_TIMEOUT_MS = 2000;

export class FsDisk implements Disk {
  readonly #root: string;
  readonly #open: Set<FsFile> = new Set();
  readonly #requireLock: () => void;
  readonly #clock: DiskCallClock;
  readonly #freeSpace: FreeSpace;

  /**
   * Creates the root directory durably if it is missing. `requireLock` is called before every change and after every
   * sync. It throws a `DiskError` if this process has lost the directory lock.
   */
  constructor(root: string, requireLock: () => void = () => {}, clock: DiskCallClock = UNTIMED) {
    this.#root = resolve(root);
    this.#requireLock = requireLock;
    this.#clock = clock;
    this.#freeSpace = new FreeSpace(this.#root);
    makeDirectoryDurably(this.#root);
    refillSpareDescriptors();
  }

  open(path: string): DiskFile {
    return this.#file(path, (absolute) => openWithoutAtime(absolute, constants.O_RDWR));
  }

  create(path: string, { replaces }: CreateOptions = {}): DiskFile {
    this.#requireLock();
    return this.#file(path, (absolute) => {
      const replaced =
        replaces === undefined ? undefined : statSync(this.#absolute(replaces), { throwIfNoEntry: false });
      if (replaced !== undefined) return createLike(absolute, replaced);
      return openWithoutAtime(absolute, CREATE, OWNER_ONLY_FILE_MODE);
    });
  }

  get openFiles(): number {
    return this.#open.size;
  }

  /** Closes all files that are still open, for example after a failed start. */
  closeFiles(): void {
    for (const file of this.#open) file.close();
  }

  freeBytes(): number {
    return withDiskErrors('', () => this.#freeSpace.bytes());
  }

  list(directory: string): string[] {
    return withDiskErrors(directory, () =>
      retryOpenWithSpareDescriptors(() => readdirSync(this.#absolute(directory))).sort(),
    );
  }

  rename(from: string, to: string): void {
    this.#requireLock();
    withDiskErrors(from, () => renameSync(this.#absolute(from), this.#absolute(to)));
  }

  link(from: string, to: string): void {
    this.#requireLock();
    const [absoluteFrom, absoluteTo] = [this.#absolute(from), this.#absolute(to)];
    try {
      linkSync(absoluteFrom, absoluteTo);
    } catch (error: unknown) {
      const refused = hardLinkErrorToDiskError(error, from);
      // The error from `link` does not say whether the source or the destination path caused it. Work that out, so that
      // the message names the right path.
      const isTo = refused.code === 'exists' || (refused.code === 'missing' && existsSync(absoluteFrom));
      throw isTo ? hardLinkErrorToDiskError(error, to) : refused;
    }
  }

  remove(path: string): void {
    this.#requireLock();
    withDiskErrors(path, () => unlinkSync(this.#absolute(path)));
  }

  makeDirectory(path: string): void {
    this.#requireLock();
    withDiskErrors(path, () => mkdirSync(this.#absolute(path), { recursive: true, mode: OWNER_ONLY_DIRECTORY_MODE }));
  }

  syncDirectory(path: string): void {
    const absolute = this.#absolute(path);
    const outer = this.#clock.tasks.enter(TASK.sync);
    try {
      syncDirectory(absolute);
    } catch (error: unknown) {
      throw systemErrorToDiskError(error, path);
    } finally {
      this.#clock.tasks.leave(outer);
    }
  }

  syncDirectoryLater(path: string): Promise<void> {
    return syncDirectoryAsync(this.#absolute(path)).catch((error: unknown) => {
      throw systemErrorToDiskError(error, path);
    });
  }

  #file(path: string, open: (absolute: string) => number): DiskFile {
    const absolute = this.#absolute(path);
    const descriptor = withDiskErrors(path, () => retryOpenWithSpareDescriptors(() => open(absolute)));
    const file = new FsFile(path, descriptor, () => this.#open.delete(file), this.#requireLock, this.#clock);
    this.#open.add(file);
    return file;
  }

  #absolute(path: string): string {
    return join(this.#root, checkPath(path));
  }
}

/** Creates a directory and its parents for their owner only, and syncs the new entries. */
export function makeDirectoryDurably(path: string): void {
  const absolute = resolve(path);
  if (existsSync(absolute)) return;
  const parent = dirname(absolute);
  makeDirectoryDurably(parent);
  try {
    makeOne(absolute);
    syncDirectory(parent);
  } catch (error: unknown) {
    throw systemErrorToDiskError(error, absolute);
  }
}

/**
 * Creates a single directory. The `recursive` option of `mkdirSync` is not used, because with it Node.js reports
 * misleading errors, and loops forever on paths such as those under /proc.
 */
function makeOne(absolute: string): void {
  try {
    mkdirSync(absolute, OWNER_ONLY_DIRECTORY_MODE);
  } catch (error: unknown) {
    // Ignore the error if the directory exists: another process may have just created it. A dangling symlink at this
    // path is still an error, because `existsSync` returns false for it.
    if (!existsSync(absolute)) throw error;
  }
}

/** Creates a file with the owner and mode of `replaced`. Until those are set, only its creator can access it. */
function createLike(absolute: string, replaced: Stats): number {
  const descriptor = openWithoutAtime(absolute, CREATE, OWNER_ONLY_FILE_MODE);
  try {
    copyOwnerAndMode(replaced, descriptor);
    return descriptor;
  } catch (error: unknown) {
    closeSync(descriptor);
    throw error;
  }
}

/**
 * Opens a file with `O_NOATIME`. Updating the access time uses the file system journal, and a synchronous read was seen
 * to wait 120 ms for it behind another thread's sync. Only the file's owner may use the flag, so there is a fallback.
 */
function openWithoutAtime(absolute: string, flags: number, mode?: number): number {
  const { O_NOATIME } = constants as { readonly O_NOATIME?: number };
  if (O_NOATIME === undefined) return openSync(absolute, flags, mode);
  try {
    return openSync(absolute, flags | O_NOATIME, mode);
  } catch (error: unknown) {
    if (errorCodeOf(error) !== 'EPERM') throw error;
    return openSync(absolute, flags, mode);
  }
}

/**
 * Measures the free space of a file system. On Linux, `statfs` counts free blocks in units of `frsize`, whereas `bsize`
 * is only the preferred I/O size. On virtiofs and other FUSE mounts the two differ by a factor of up to 256, so
 * `frsize` must be used.
 */
class FreeSpace {
  readonly #directory: string;
  #fragmentBytes: number | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Bytes available to this user, or infinity if the file system reports no size. Throws the errors of `statfs`. */
  bytes(): number {
    const { blocks, bavail, bsize, frsize } = fs.statfsSync(this.#directory);
    if (blocks === 0) return Number.POSITIVE_INFINITY;
    this.#fragmentBytes ??= frsize || this.#askStat(bsize) || bsize;
    return bavail * this.#fragmentBytes;
  }

  /**
   * Gets the fragment size (`frsize`) from the `stat` program, because Node.js 26.0 does not report it. Returns 0 if
   * it is unknown or not needed.
   */
  #askStat(bsize: number): number {
    if (process.platform !== 'linux' || bsize <= PAGE_BYTES) return 0;
    const options = { encoding: 'utf8', timeout: STAT_TIMEOUT_MS } as const;
    const { status, stdout } = spawnSync('stat', ['-f', '-c', '%S', this.#directory], options);
    return status === 0 ? Number(stdout) : 0;
  }
}
