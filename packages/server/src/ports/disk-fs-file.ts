/**
 * An open file on the real disk, and the mapping from errno values to the error codes of the `Disk` interface.
 *
 * 1. One system call transfers at most 1 GiB, because Node.js rejects transfers of 2 GiB or more. Callers must handle
 *    the resulting short writes, as they must any others.
 * 2. If asynchronous operations (the methods whose names end in `Later`) are pending, `close` takes effect when the
 *    last one has finished.
 */
import {
  closeSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  ftruncateSync,
  read,
  readSync,
  type Stats,
  statfsSync,
  write,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { InvariantError } from '@torc/base/assert';
import { DISK_LIMITS } from '@torc/base/disk-limits';
import { DiskError, type DiskErrorCode, isError } from '@torc/base/errors';
import type { AppendMode, DiskFile } from '@torc/base/ports/disk';
import { NO_TASK_TIMER, TASK, type TaskTimer } from '@torc/base/ports/task-timer';
import { errorCodeOf, fallbackOnSystemError } from '../process/error-code.ts';
import { refillSpareDescriptors } from '../process/spare-descriptors.ts';
import { BlockAlignedLogAppender } from './block-appender.ts';

const MAX_CALL_BYTES = 1 << 30;

/** Times the blocking calls. `tasks` changes when the node starts to record stalls. */
export interface DiskCallClock {
  readonly tasks: TaskTimer;
}

export const UNTIMED: DiskCallClock = { tasks: NO_TASK_TIMER };

export class FsFile implements DiskFile {
  readonly path: string;
  readonly #descriptor: number;
  readonly #onClose: () => void;
  readonly #requireLock: () => void;
  readonly #clock: DiskCallClock;
  #appender: BlockAlignedLogAppender | undefined;
  #pendingCalls = 0;
  #closed = false;

  constructor(
    path: string,
    descriptor: number,
    onClose: () => void = () => {},
    requireLock: () => void = () => {},
    clock: DiskCallClock = UNTIMED,
  ) {
    this.path = path;
    this.#descriptor = descriptor;
    this.#onClose = onClose;
    this.#requireLock = requireLock;
    this.#clock = clock;
  }

  sizeBytes(): number {
    return this.#stat().size;
  }

  linkCount(): number {
    return this.#stat().nlink;
  }

  #stat(): Stats {
    this.#requireOpen();
    return withDiskErrors(this.path, () => fstatSync(this.#descriptor));
  }

  readNow(into: Uint8Array, start: number, length: number, position: number): number {
    this.#requireRange(into, start, length, position, 0);
    let done = 0;
    const outer = this.#clock.tasks.enter(TASK.read);
    try {
      while (done < length) {
        const step = Math.min(length - done, MAX_CALL_BYTES);
        const count = readSync(this.#descriptor, into, start + done, step, position + done);
        if (count === 0) break;
        done += count;
      }
    } catch (error: unknown) {
      throw systemErrorToDiskError(error, this.path);
    } finally {
      this.#clock.tasks.leave(outer);
    }
    return done;
  }

  readLater(into: Uint8Array, start: number, length: number, position: number): Promise<number> {
    this.#requireRange(into, start, length, position, 0);
    return this.#pooled((settle) => {
      let done = 0;
      const step = (): void => {
        const bytes = Math.min(length - done, MAX_CALL_BYTES);
        read(this.#descriptor, into, start + done, bytes, position + done, (error, count) => {
          if (error === null) done += count;
          if (error === null && count > 0 && done < length) step();
          else settle(error, done);
        });
      };
      step();
    });
  }

  writeNow(from: Uint8Array, start: number, length: number, position: number, append?: AppendMode): number {
    this.#requireRange(from, start, length, position, 1);
    this.#requireLock();
    let written: number;
    const outer = this.#clock.tasks.enter(TASK.write);
    try {
      if (append !== undefined) {
        this.#appender ??= new BlockAlignedLogAppender(this.#descriptor);
        written = this.#appender.write(from, start, length, position, append);
        if (written > 0) return written;
      }
      this.#appender?.invalidate();
      written = writeSync(this.#descriptor, from, start, Math.min(length, MAX_CALL_BYTES), position);
    } catch (error: unknown) {
      throw systemErrorToDiskError(error, this.path);
    } finally {
      this.#clock.tasks.leave(outer);
    }
    if (written === 0) throw nothingWritten(this.path);
    return written;
  }

  writeLater(from: Uint8Array, start: number, length: number, position: number): Promise<number> {
    this.#requireRange(from, start, length, position, 1);
    return this.#pooled((settle) => {
      const refused = this.#lockError();
      if (refused !== null) return settle(refused, 0);
      this.#appender?.invalidate();
      write(this.#descriptor, from, start, Math.min(length, MAX_CALL_BYTES), position, (error, written) => {
        settle(error === null && written === 0 ? nothingWritten(this.path) : error, written);
      });
    });
  }

  syncNow(): void {
    this.#requireOpen();
    const outer = this.#clock.tasks.enter(TASK.sync);
    try {
      fdatasyncSync(this.#descriptor);
    } catch (error: unknown) {
      throw systemErrorToDiskError(error, this.path);
    } finally {
      this.#clock.tasks.leave(outer);
    }
    this.#requireLock();
  }

  syncLater(): Promise<void> {
    this.#requireOpen();
    return this.#pooled((settle) => {
      fdatasync(this.#descriptor, (error) => settle(error ?? this.#lockError(), undefined));
    });
  }

  truncate(sizeBytes: number): void {
    this.#requireOpen();
    if (!Number.isSafeInteger(sizeBytes) || sizeBytes < 0)
      throw new InvariantError(`cannot truncate to ${sizeBytes} bytes`);
    this.#requireLock();
    this.#appender?.invalidate();
    withDiskErrors(this.path, () => ftruncateSync(this.#descriptor, sizeBytes));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClose();
    if (this.#pendingCalls === 0) this.#closeDescriptor();
  }

  #closeDescriptor(): void {
    this.#appender?.close();
    closeSync(this.#descriptor);
    refillSpareDescriptors();
  }

  #pooled<T>(start: (settle: (error: Error | null, value: T) => void) => void): Promise<T> {
    this.#pendingCalls++;
    return new Promise((resolve, reject) => {
      start((error, value) => {
        this.#pendingCalls--;
        if (this.#closed && this.#pendingCalls === 0) this.#closeDescriptor();
        if (error === null) resolve(value);
        else reject(systemErrorToDiskError(error, this.path));
      });
    });
  }

  /**
   * Checks that this process still holds the data directory lock, and may therefore modify the file. Returns the error
   * instead of throwing it, for use in asynchronous calls.
   */
  #lockError(): Error | null {
    try {
      this.#requireLock();
      return null;
    } catch (error: unknown) {
      return error as Error;
    }
  }

  #requireOpen(): void {
    if (this.#closed) throw new InvariantError(`${this.path}: used after close`);
  }

  #requireRange(buffer: Uint8Array, start: number, length: number, position: number, minLength: number): void {
    this.#requireOpen();
    const inside = start >= 0 && length >= minLength && start + length <= buffer.length;
    if (inside && Number.isSafeInteger(position) && position >= 0) return;
    throw new InvariantError(
      `${this.path}: invalid range: ${length} bytes at offset ${start} of a ${buffer.length}-byte buffer, at file position ${position}`,
    );
  }
}

const CODES: Readonly<Record<string, DiskErrorCode>> = {
  ENOENT: 'missing',
  EEXIST: 'exists',
  ENOSPC: 'full',
  EDQUOT: 'full',
  EFBIG: 'full',
  EBUSY: 'busy',
  ETXTBSY: 'busy',
  // Running out of file descriptors is temporary, like a full disk, so the operation is retried in the same way.
  EMFILE: 'full',
  ENFILE: 'full',
};

const LIMITS: Readonly<Record<string, string>> = {
  EDQUOT: DISK_LIMITS.quota,
  EFBIG: DISK_LIMITS.fileSize,
  EMFILE: DISK_LIMITS.openFiles,
  ENFILE: DISK_LIMITS.openFiles,
};

/** XFS and ZFS derive their free inodes from the free blocks, so those count only while some blocks are free. */
const NO_INODES = { maxInodes: 8, minBlocks: 256 };

/** Names the limit behind a system error, unless it is the free space. Call it before any file is deleted. */
export function diskLimitOfSystemError(error: unknown): string | undefined {
  const code = errorCodeOf(error);
  const { path, dest = path } = error as { path?: unknown; dest?: unknown };
  if (code !== 'ENOSPC' || typeof dest !== 'string') return LIMITS[code];
  return fallbackOnSystemError(undefined, () => {
    const { files, ffree, bavail } = statfsSync(dirname(dest));
    return files > 0 && ffree <= NO_INODES.maxInodes && bavail >= NO_INODES.minBlocks ? DISK_LIMITS.inodes : undefined;
  });
}

/** Converts a system error into a `DiskError`. An error without an errno is a bug, and is rethrown. */
export function systemErrorToDiskError(error: unknown, path: string): DiskError {
  if (error instanceof DiskError) return error;
  if (!isError(error) || !('errno' in error) || !('code' in error)) throw error;
  const code = String(error.code);
  const call = 'syscall' in error ? ` (${String(error.syscall)})` : '';
  const limit = diskLimitOfSystemError(error);
  const wrapped = new DiskError(CODES[code] ?? 'io', path, `${code}${call}${limit === undefined ? '' : `: ${limit}`}`);
  wrapped.cause = error;
  return wrapped;
}

/** Makes system calls on the file at `path`, and converts their errors with `systemErrorToDiskError`. */
export function withDiskErrors<T>(path: string, call: () => T): T {
  try {
    return call();
  } catch (error: unknown) {
    throw systemErrorToDiskError(error, path);
  }
}

/** Explanations of the errors of `link`. */
const LINK_REFUSALS: Readonly<Record<string, string>> = {
  EXDEV: 'the two names are on different file systems, and a hard link cannot cross from one to another',
  EPERM: 'the source is a directory or belongs to another user, or the file system has no hard links',
  EMLINK: 'the file has reached the maximum number of hard links',
};

/** Like `systemErrorToDiskError`, with explanations for errors that are specific to hard links. */
export function hardLinkErrorToDiskError(error: unknown, path: string): DiskError {
  const general = systemErrorToDiskError(error, path);
  const code = errorCodeOf(error);
  const reason = LINK_REFUSALS[code];
  return reason === undefined ? general : new DiskError('io', path, `${code} (link): ${reason}`);
}

function nothingWritten(path: string): DiskError {
  return new DiskError('io', path, 'the file system wrote 0 bytes without reporting an error');
}
