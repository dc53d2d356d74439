/** The ports, options and listener of the commit log. */
import { Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import type { FilePorts } from './log-file.ts';
import type { OlderSegments } from './older-segments.ts';

export interface LogPorts extends FilePorts {
  readonly clock: Clock;
  /** Files for new segments. */
  readonly olderSegments?: OlderSegments;
  /** Called when there is no room on the disk: gives up what is kept for that. Whether it is worth trying once more. */
  readonly makeRoom?: () => boolean;
}

/** Of the engine's options, those that the log goes by. */
export interface LogSizes {
  readonly segmentBytes: number;
  readonly aheadBytes: number;
  /** 0: a batch is durable when it is synced. Otherwise: when it is written, and it is synced so many ms later at most. */
  readonly syncEveryMs?: number;
}

/** How far the log reaches. */
export interface LogEnd {
  /** The number that the open batch gets in the segment. Refused batches get none, so it may be below `openBatch`. */
  readonly nextFrame: number;
  /** The newest segment. */
  readonly number: number;
  /** Where its last frame ends. */
  readonly endBytes: number;
  /** There was no room to write zeros ahead. */
  readonly isShortOfRoom: boolean;
}

/** The outcomes of batches. Called from within `commitNow`, at the end of a turn, or when a sync on the pool ends. */
export interface LogListener {
  /** Every batch up to this one is durable. */
  durable(batch: number): void;
  /** The disk is full: nothing of the batch was written, and it never will be. It was the newest batch. */
  refused(batch: number): void;
  /** The log stopped: whether the batches since the last durable one survive is unknown. */
  stopped(error: Error): void;
}

export function stoppedBy(error: Error): Refusal {
  return new Refusal('stopped', `the log stopped: ${error.message}`);
}

export function closedLog(): Refusal {
  return new Refusal('stopped', 'the log is closed');
}
