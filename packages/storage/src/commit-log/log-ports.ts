/** The I/O interfaces (ports), options and listener of the commit log. */
import type { DiskError } from '@torc/base/errors';
import { Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import type { LogFilePorts } from './log-file.ts';
import type { SegmentRecycler } from './segment-recycler.ts';

export interface LogPorts extends LogFilePorts {
  readonly clock: Clock;
  /** Obsolete segment files that can be recycled. */
  readonly olderSegments?: SegmentRecycler;
  /** Called when the disk is full, to release the space reserve. Returns whether a retry may succeed. */
  readonly makeRoom?: (error: DiskError) => boolean;
}

/** The engine options that the log uses. */
export interface CommitLogOptions {
  readonly segmentBytes: number;
  readonly aheadBytes: number;
  readonly largeBatchBytes?: number;
  /**
   * Maximum delay in ms between writing a log batch and syncing it. If 0, a batch is reported durable only after its
   * sync. Otherwise it is reported durable as soon as it is written.
   */
  readonly syncEveryMs?: number;
}

/** The commit log's current write position and state. */
export interface LogWritePosition {
  /**
   * The batch number that will be written in the next log frame. On disk, batches are numbered without gaps. In memory,
   * rejected batches use up numbers too, so the log's `openBatch` may be higher.
   */
  readonly nextFrame: number;
  /** The number of the newest log segment. */
  readonly number: number;
  /** End offset of the segment's last frame. */
  readonly endBytes: number;
  /** Whether preallocating space in the log segment failed because the disk is full. */
  readonly isLowOnSpace: boolean;
}

/**
 * Receives batch outcomes. Called inside `commitNow`, at the end of an event-loop turn, or when a sync on the thread
 * pool completes.
 */
export interface BatchOutcomeListener {
  /** Every batch up to this one is durable. */
  durable(batch: number): void;
  /** The newest batch was rejected because the disk is full. None of it was stored, and it will not be retried. */
  refused(batch: number): void;
  /**
   * Called when the log has failed and accepts no more writes. Batches that were not yet reported durable may or may
   * not be present after a restart.
   */
  stopped(error: Error): void;
}

export function logFailedError(error: Error): Refusal {
  return new Refusal('stopped', `the commit log failed: ${error.message}`);
}

export function logClosedError(): Refusal {
  return new Refusal('stopped', 'the commit log is closed');
}
