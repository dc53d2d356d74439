/**
 * Ensures that only one process uses a data directory. The file `LOCK` names the process that holds the lock. The
 * holder regularly increments a heartbeat counter in that file.
 *
 * 1. No other process can start on the directory while the holder is alive, even if the holder is in another container
 *    or on another machine (`lock-watch.ts`).
 * 2. `LOCK` is replaced only under an inter-process mutex (`takeover-mutex.ts`). If several processes find the file
 *    missing or stale, exactly one acquires the lock.
 * 3. A holder that was paused for a long time may have been considered dead and lost the lock. If its last heartbeat is
 *    too old, the holder rereads `LOCK` before it changes a file or reports a write as durable (`require`).
 * 4. `release` removes `LOCK` only if the file still names this process.
 *
 * Caveat: a holder can be paused between the check in rule 3 and the write that follows. The write then goes to files
 * that the new holder has replaced. The next check detects the lost lock, so the write is never acknowledged.
 */
import process from 'node:process';
import { randomBytes } from 'node:crypto';
import { close, openSync, read, unlinkSync, write, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Advice, SERVER_ADVICE } from '@torc/base/advice';
import { DiskError } from '@torc/base/errors';
import { DiskReserve } from '@torc/storage/disk-reserve';
import { systemErrorToDiskError } from '../ports/disk-fs-file.ts';
import { FsDisk, makeDirectoryDurably } from '../ports/disk-fs.ts';
import { restrictEmptyDirectoryToOwner } from '../process/file-access.ts';
import { errorCodeOf, fallbackOnCodes } from '../process/error-code.ts';
import { withTakeoverMutex, readMutexOwner, readTextIfExists, removeMutex } from './takeover-mutex.ts';
import {
  type LockHolder,
  lockFileText,
  LOCK_FILE_NAME,
  describeHolder,
  isThisProcess,
  parseLockFile,
  lockHolderStateOf,
  thisProcessAsHolder,
} from './lock-holder.ts';
import {
  HEARTBEAT_INTERVAL_MS,
  probeLockHolderLiveness,
  type LockHolderLiveness,
  type LockHolderProbe,
} from './lock-watch.ts';
import { refillSpareDescriptors, retryOpenWithSpareDescriptors } from '../process/spare-descriptors.ts';
import { DirectoryLockGuard } from './directory-lock-guard.ts';
import { REAL_TIMERS } from '../ports/real-timers.ts';

const [readFrom, writeTo, closeLater] = [promisify(read), promisify(write), promisify(close)];

/** Maximum number of attempts to acquire the lock while other processes keep changing the lock file. */
const MAX_TRIES = 8;

/**
 * The supported platforms; WSL counts as `linux`. Durability needs POSIX renames, hard links and directory syncs, and
 * is not tested elsewhere.
 */
const SUPPORTED: readonly NodeJS.Platform[] = ['linux', 'darwin'];

export class DirectoryLock {
  /** Verifies that this process still holds the lock. The disk consults it before every change to a file. */
  readonly lockGuard: DirectoryLockGuard;
  readonly #path: string;
  readonly #timer: NodeJS.Timeout;
  #holder: LockHolder;
  #isRenewing = false;

  private constructor(directory: string, holder: LockHolder) {
    this.#path = join(directory, LOCK_FILE_NAME);
    this.#holder = holder;
    this.lockGuard = new DirectoryLockGuard(directory, holder.nonce);
    this.#timer = REAL_TIMERS.setInterval(() => void this.renew(), HEARTBEAT_INTERVAL_MS).unref();
  }

  /**
   * Locks a directory, creating it durably if necessary. Throws a `DiskError` with code `busy` if a live process holds
   * it. If the holder's process is not visible from here, calls `onWait` and watches its heartbeat for up to ten
   * seconds.
   */
  static async acquire(
    directory: string,
    onWait?: (holder: LockHolder) => void,
    advice: Advice = SERVER_ADVICE,
  ): Promise<DirectoryLock> {
    requireSupportedPlatform(directory);
    makeDirectoryDurably(directory);
    const holder = thisProcessAsHolder(randomBytes(8).toString('hex'));
    try {
      restrictEmptyDirectoryToOwner(directory);
      for (let tries = 0; tries < MAX_TRIES; tries += 1) {
        const { text } = await requireDead(directory, LOCK_FILE_NAME, onWait, advice);
        if (retryIfDiskFull(directory, () => take(directory, holder, text)))
          return new DirectoryLock(directory, holder);
        const mutex = await requireDead(directory, `${LOCK_FILE_NAME}.takeover`, onWait, advice);
        if (mutex.text !== undefined) removeMutex(directory, mutex.text, holder.nonce);
      }
    } catch (error: unknown) {
      throw systemErrorToDiskError(error, directory);
    }
    throw new DiskError('busy', directory, 'several processes are starting on this directory at once: start only one');
  }

  /** The number of heartbeats written. */
  get beat(): number {
    return this.#holder.beat ?? 0;
  }

  /**
   * Writes a heartbeat to the lock file. A failed write is retried a second later. While heartbeats keep failing,
   * the lock guard verifies ownership by reading the lock file instead.
   */
  async renew(): Promise<void> {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    const began = this.lockGuard.now();
    try {
      const next = { ...this.#holder, beat: (this.#holder.beat ?? 0) + 1 };
      if (await writeHeartbeat(this.#path, next)) {
        this.#holder = next;
        this.lockGuard.renewed(began);
      } else this.lockGuard.confirm();
    } catch (error: unknown) {
      // Ignore a lost lock and file system errors here. The lock guard has already reported a lost lock, and the
      // commit log will detect a failing file system.
      if (!(error instanceof DiskError) && errorCodeOf(error) === '') throw error;
    } finally {
      this.#isRenewing = false;
    }
  }

  release(): void {
    REAL_TIMERS.clearInterval(this.#timer);
    this.lockGuard.end();
    if (parseLockFile(readTextIfExists(this.#path) ?? '')?.nonce === this.#holder.nonce) removeIfExists(this.#path);
  }
}

/**
 * Throws a `DiskError` with code `busy` if the directory is locked by a live process in this pid namespace. Does not
 * take the lock.
 */
export function requireUnlocked(directory: string): void {
  try {
    const holder = parseLockFile(readTextIfExists(join(directory, LOCK_FILE_NAME)) ?? '');
    if (holder !== undefined && lockHolderStateOf(holder, directory) === 'alive')
      throw busy(directory, LOCK_FILE_NAME, holder, SERVER_ADVICE);
  } catch (error: unknown) {
    throw systemErrorToDiskError(error, directory);
  }
}

/**
 * Returns the process that uses a directory, if any, for display. Does not take the lock. Takes a few seconds if the
 * process is not visible from here.
 */
export async function findLockHolder(directory: string): Promise<LockHolder | undefined> {
  try {
    return (await probeLockHolderLiveness(lockProbeOf(directory, LOCK_FILE_NAME), false)).alive;
  } catch (error: unknown) {
    // If the lock file cannot be read, report no holder. Errors that are not system errors are rethrown.
    if (errorCodeOf(error) === '') throw error;
    return undefined;
  }
}

/**
 * Throws a `DiskError` with code `busy` if a live process holds the lock, or the mutex that guards changes to the lock
 * file.
 */
async function requireDead(
  directory: string,
  name: string,
  onWait: ((holder: LockHolder) => void) | undefined,
  advice: Advice,
): Promise<LockHolderLiveness> {
  const observation = await probeLockHolderLiveness(
    { ...lockProbeOf(directory, name), ...(onWait && { onWait }) },
    true,
  );
  if (observation.alive !== undefined) throw busy(directory, name, observation.alive, advice);
  return observation;
}

function lockProbeOf(directory: string, name: string): LockHolderProbe {
  return {
    read: () =>
      name === LOCK_FILE_NAME ? readTextIfExists(join(directory, LOCK_FILE_NAME)) : readMutexOwner(directory),
    stateOf: (holder) => lockHolderStateOf(holder, directory),
  };
}

function busy(directory: string, name: string, holder: LockHolder, advice: Advice): DiskError {
  const problem = `${name === LOCK_FILE_NAME ? 'is in use by' : 'is being taken over by'} ${describeHolder(holder)}`;
  const lock = { problem, isThisProcess: isThisProcess(holder), path: join(directory, name) };
  return new DiskError('busy', directory, advice.directoryInUse(lock));
}

/**
 * Creates the lock, or replaces the stale lock whose text is `found`. Returns `false` if another process interfered.
 */
function take(directory: string, holder: LockHolder, found: string | undefined): boolean {
  const path = join(directory, LOCK_FILE_NAME);
  let isTaken = false;
  withTakeoverMutex(directory, holder, () => {
    if (readTextIfExists(path) !== found) return;
    if (found !== undefined) removeIfExists(path);
    isTaken = createExclusively(path, lockFileText(holder));
  });
  return isTaken;
}

/**
 * Creates the lock file, or returns `false` if it already exists. The caller holds the mutex for changing the lock
 * file, but a process of an earlier release can still create the file without that mutex.
 */
function createExclusively(path: string, text: string): boolean {
  try {
    writeFileSync(path, text, { flag: 'wx' });
    return true;
  } catch (error: unknown) {
    if (errorCodeOf(error) === 'EEXIST') return false;
    removeIfExists(path);
    throw error;
  }
}

/**
 * Runs `work`. If the disk is full, frees the reserved disk space and retries. That space is reserved so that a node
 * can still start and delete data.
 */
function retryIfDiskFull<T>(directory: string, work: () => T): T {
  try {
    return work();
  } catch (error: unknown) {
    const full = systemErrorToDiskError(error, directory);
    if (full.code !== 'full' || !new DiskReserve(new FsDisk(directory)).release()) throw full;
    return work();
  }
}

/**
 * Overwrites the lock file with a new heartbeat. Returns `false` if the file names another holder. The file is reopened
 * each time, because network file systems only make changes visible on close and open.
 */
async function writeHeartbeat(path: string, holder: LockHolder): Promise<boolean> {
  const bytes = Buffer.from(lockFileText(holder));
  const descriptor = retryOpenWithSpareDescriptors(() => openSync(path, 'r+'));
  try {
    const found = Buffer.alloc(bytes.length);
    const { bytesRead } = await readFrom(descriptor, found, 0, found.length, 0);
    if (parseLockFile(found.toString('utf8', 0, bytesRead))?.nonce !== holder.nonce) return false;
    await writeTo(descriptor, bytes, 0, bytes.length, 0);
    return true;
  } finally {
    await closeLater(descriptor);
    refillSpareDescriptors();
  }
}

function removeIfExists(path: string): void {
  fallbackOnCodes(['ENOENT'], undefined, () => unlinkSync(path));
}

/** Throws on operating systems where Torc cannot store data. Clients and in-memory rings run anywhere. */
function requireSupportedPlatform(directory: string): void {
  const { platform } = process;
  if (SUPPORTED.includes(platform)) return;
  const problem = platform === 'win32' ? 'not on Windows itself: run it inside WSL' : `not on ${platform}`;
  throw new DiskError('io', directory, `Torc stores data on Linux, macOS and WSL, ${problem}`);
}
