/**
 * Rolls the log over to a new segment. The old segment is synced; the new one is created under a temporary name, synced
 * and renamed; then the directory is synced. Only then does the new segment accept writes. A segment is therefore
 * complete and durable before its successor gets its final name.
 *
 * The syncs run on the thread pool, because a directory sync may wait for all other writes to the disk. An urgent write
 * can finish the rollover synchronously at any stage (`now`), since every step is safe to repeat.
 */
import { DiskError } from '@torc/base/errors';
import { LogFile, type LogFilePorts } from './log-file.ts';
import type { LogPorts } from './log-ports.ts';
import { logSegmentFileName } from './names.ts';

type RolloverPorts = LogFilePorts & Pick<LogPorts, 'olderSegments' | 'makeRoom'>;

export interface RolloverHooks {
  /**
   * Called when all data in the old segment is durable. It is called once, before the new segment is ready
   * (`completed`).
   */
  oldSynced(): void;
  /** Called when the rollover has finished: the new segment `next` accepts writes, and the old segment is closed. */
  completed(next: LogFile): void;
  /** There is no space for the new segment. The old one is intact, and the rollover must be retried later. */
  full(error: DiskError): void;
  /**
   * Called when a disk error has left the state of the log files unknown. This can happen even after the rollover was
   * reported as finished (`completed`), if an operation that was still running on the thread pool then fails.
   */
  failed(error: DiskError): void;
}

export class LogRollover {
  /** The number of the new segment. */
  readonly number: number;
  readonly #ports: RolloverPorts;
  readonly #old: LogFile;
  readonly #firstBatch: number;
  readonly #version: number;
  readonly #hooks: RolloverHooks;
  readonly #ignoreSync: boolean;
  #isOldSynced = false;
  #isOver = false;
  #next: LogFile | undefined;

  /** `old` must receive no more writes. `firstBatch` is the batch number of the new segment's first frame. */
  constructor(ports: RolloverPorts, old: LogFile, firstBatch: number, version: number, hooks: RolloverHooks) {
    this.#ports = ports;
    this.#old = old;
    this.#firstBatch = firstBatch;
    this.#version = version;
    this.#hooks = hooks;
    this.#ignoreSync = ports.probe.planted('sync-result-ignored');
    this.number = old.number + 1;
  }

  /** Rolls over asynchronously. Disk errors are passed to the hooks; only other errors reject the promise. */
  async later(): Promise<void> {
    try {
      await this.#old.syncLater().catch((error: unknown) => this.#syncFailed(error));
      if (this.#isOver) return;
      this.#oldSynced();
      const next = this.#make();
      if (next === undefined) return;
      await next.syncLater();
      // The synchronous method `now()` may have taken over the rollover during the await. If so, stop here, because
      // there are only two possibilities. Either `now()` has already given the new segment its final name, or the sync
      // in `now()` failed. After that failure the segment might not be durable, even though the sync above succeeded.
      if (this.#isOver) return;
      await next.renameLater();
      this.#complete(next);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Completes the remaining steps synchronously. */
  now(): void {
    try {
      if (!this.#isOldSynced) this.#syncOldNow();
      this.#oldSynced();
      const next = this.#make();
      next?.publish();
      if (next !== undefined) this.#complete(next);
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * Cancels the rollover to a new log segment. It is called when a log sync outside the rollover has failed. The
   * rollover's own sync could still succeed, and would wrongly report the data of the failed sync as durable.
   */
  abandon(): void {
    this.#isOver = true;
  }

  #syncOldNow(): void {
    try {
      this.#old.syncNow();
    } catch (error) {
      this.#syncFailed(error);
    }
  }

  #syncFailed(error: unknown): void {
    if (!(error instanceof DiskError) || !this.#ignoreSync) throw error;
  }

  #oldSynced(): void {
    if (this.#isOldSynced) return;
    this.#isOldSynced = true;
    this.#hooks.oldSynced();
  }

  /** Returns the new segment under its temporary name, or `undefined` if there is no space for it. */
  #make(): LogFile | undefined {
    if (this.#next !== undefined) return this.#next;
    try {
      this.#next = this.#create();
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'full') throw error;
      this.#isOver = true;
      this.#freePreallocated();
      this.#hooks.full(error);
    }
    return this.#next;
  }

  #create(): LogFile {
    const header = {
      kind: 'log',
      version: this.#version,
      number: this.number,
      previousBytes: this.#old.endBytes,
      firstBatch: this.#firstBatch,
    } as const;
    try {
      return LogFile.create(this.#ports, logSegmentFileName(this.number), header, this.#ports.olderSegments?.take());
    } catch (error) {
      if (!releaseDiskReserveIfFull(error, this.#ports)) throw error;
      return LogFile.create(this.#ports, logSegmentFileName(this.number), header);
    }
  }

  /**
   * Truncates the old log segment to free its preallocated space, which may be enough to create the new segment. This
   * is done only on a full disk, because truncation blocks the event loop while it waits for the file system's journal
   * (80 ms on a busy disk).
   */
  #freePreallocated(): void {
    try {
      this.#old.trim();
    } catch (error) {
      // Tolerate a "disk full" error, because some file systems need free space even to truncate a file.
      if (!(error instanceof DiskError) || error.code !== 'full') throw error;
    }
  }

  #complete(next: LogFile): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#old.close();
    this.#ports.probe.reached('segment-rolled');
    this.#hooks.completed(next);
  }

  #fail(error: unknown): void {
    if (!(error instanceof DiskError)) throw error;
    // After a failure, the old segment must not be appended to. The new segment may already exist on disk, and its
    // header records the old segment's final length.
    this.#isOver = true;
    this.#hooks.failed(error);
  }
}

/** If `error` is a full disk, releases the space reserve and returns whether a retry may succeed. */
export function releaseDiskReserveIfFull(error: unknown, ports: Pick<LogPorts, 'makeRoom'>): boolean {
  return error instanceof DiskError && error.code === 'full' && ports.makeRoom?.(error) === true;
}
