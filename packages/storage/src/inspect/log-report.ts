/** Inspects one log segment offline, using the rules of recovery. Reports its frames, its entries and how it ends. */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { RecordPatchView } from '@torc/base/record/patch';
import type { CleanShutdownMarker } from '../commit-log/clean-shutdown-marker.ts';
import type { EntrySink } from '../commit-log/entry.ts';
import { FRAME_TYPE_CLEAN_SHUTDOWN, FRAME_TYPE_ENTRIES } from '../commit-log/frame.ts';
import { LogReader, walkFrames } from '../commit-log/log-reader.ts';
import { logSegmentFileName } from '../commit-log/names.ts';
import { KEY_PREFIX_BYTES } from '../key.ts';
import { errorDetail, MAX_LOG_FILE_BYTES, errorDetailWithOffset, fileSizeOf } from './files.ts';
import { decodeRecordOrError, toDisplayEntry, type DisplayEntry } from './display-entry.ts';

/**
 * How a segment ends:
 * - `closed`: with the closing frame of a clean shutdown.
 * - `whole`: with a complete frame, possibly followed by preallocated zeros or a recycled file's stale contents.
 * - `torn`: with a partial write, as a crash may leave.
 * - `followed`: exactly at the length recorded in the next segment's header.
 * - `damaged`: data that was durable is unreadable.
 */
export type SegmentTailStatus = 'closed' | 'whole' | 'torn' | 'followed' | 'damaged';

export interface LogReport {
  readonly path: string;
  readonly number: number;
  readonly fileBytes: number;
  /** Why the segment cannot be read at all. The fields below are then 0. */
  readonly problem?: string;
  readonly firstBatch: number;
  /** Valid length of the previous segment. */
  readonly previousBytes: number;
  readonly nextBatch: number;
  readonly frames: number;
  readonly whole: number;
  /** Number of patches and copies. */
  readonly parts: number;
  readonly states: number;
  /**
   * `endBytes` is the end offset of the last valid frame. `syncedBytes` is the offset up to which the valid frames
   * record that the file had been synced.
   */
  readonly endBytes: number;
  readonly syncedBytes: number;
  readonly end: SegmentTailStatus;
  /** Invalid entries inside frames with a valid checksum, which were therefore written incorrectly. */
  readonly malformed: readonly { readonly offset: number; readonly detail: string }[];
  readonly entries: readonly DisplayEntry[];
}

export interface InspectLogOptions {
  /** Number of entries to show, starting from the first. */
  readonly entries: number;
  /**
   * The valid length of the inspected log segment. Each segment's header records this length for the segment before it.
   */
  readonly countedBytes?: number;
  /** The end of the log at the last clean shutdown, if the manifest records one. */
  readonly cleanEnd?: CleanShutdownMarker | undefined;
}

const MAX_MALFORMED = 100;

export function inspectLog(disk: Disk, number: number, options: InspectLogOptions): LogReport {
  const path = logSegmentFileName(number);
  const fileBytes = fileSizeOf(disk, path) ?? 0;
  const nothing = { firstBatch: 0, previousBytes: 0, nextBatch: 0, frames: 0, whole: 0, parts: 0, states: 0 };
  const none = { ...nothing, endBytes: 0, syncedBytes: 0, end: 'damaged' as const, malformed: [], entries: [] };
  try {
    if (fileBytes > MAX_LOG_FILE_BYTES)
      throw new DamageError(path, 0, `${fileBytes} bytes is too large for a log segment`);
    const reader = LogReader.open(disk, path, 'log');
    if (reader.header.number !== number)
      throw new DamageError(path, 12, `the header belongs to segment ${reader.header.number}`);
    return inspect(reader, number, options);
  } catch (error) {
    if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    return { path, number, fileBytes, problem: errorDetailWithOffset(error), ...none };
  }
}

function inspect(reader: LogReader, number: number, options: InspectLogOptions): LogReport {
  const { path, header, bytes } = reader;
  const limit = Math.min(options.countedBytes ?? bytes.length, bytes.length);
  const seen = new SeenEntries(options.entries);
  let frames = 0;
  let closed = false;
  const walk = walkFrames(reader, limit, (offset, frame) => {
    frames += 1;
    closed = frame.type === FRAME_TYPE_CLEAN_SHUTDOWN;
    if (frame.type === FRAME_TYPE_ENTRIES) seen.read(offset, () => reader.deliver(offset, frame, seen));
  });
  const { firstBatch, previousBytes } = header;
  const { endBytes, syncedBytes, nextBatch } = walk;
  const { whole, parts, states, malformed, shown } = seen;
  return {
    path,
    number,
    fileBytes: bytes.length,
    firstBatch,
    previousBytes,
    nextBatch,
    frames,
    whole,
    parts,
    states,
    endBytes,
    syncedBytes,
    end: endOf(reader, endBytes, closed, options),
    malformed,
    entries: shown,
  };
}

function endOf(
  reader: LogReader,
  endBytes: number,
  closed: boolean,
  { countedBytes, cleanEnd }: InspectLogOptions,
): SegmentTailStatus {
  const { bytes, header } = reader;
  if (countedBytes !== undefined) return endBytes === countedBytes ? 'followed' : 'damaged';
  if (cleanEnd?.segment === header.number && cleanEnd.endBytes !== endBytes) return 'damaged';
  for (let from = endBytes - 8; ;) {
    const next = reader.resync(from, bytes.length, 0);
    if (next === undefined) break;
    if (next.frame.synced > endBytes) return 'damaged';
    from = next.offset;
  }
  if (reader.contentEnd(endBytes, bytes.length) > endBytes) return 'torn';
  return closed ? 'closed' : 'whole';
}

class SeenEntries implements EntrySink {
  readonly shown: DisplayEntry[] = [];
  readonly malformed: { readonly offset: number; readonly detail: string }[] = [];
  whole = 0;
  parts = 0;
  states = 0;
  readonly #patch = new RecordPatchView();
  readonly #wanted: number;

  constructor(wanted: number) {
    this.#wanted = wanted;
  }

  /** Runs `deliver`, and records a parse failure as a malformed entry. */
  read(offset: number, deliver: () => void): void {
    try {
      deliver();
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#note(offset, errorDetail(error));
    }
  }

  record(_change: number, bytes: Uint8Array, keyStart: number, recordStart: number, recordEnd: number): void {
    this.whole += 1;
    if (recordStart - keyStart < KEY_PREFIX_BYTES) this.#note(keyStart, 'a key is too short');
    const record = decodeRecordOrError(bytes, recordStart, recordEnd);
    if (typeof record === 'string') this.#note(recordStart, record);
    if (this.shown.length >= this.#wanted) return;
    this.shown.push(toDisplayEntry(keyStart, bytes.slice(keyStart, recordStart), bytes, [recordStart, recordEnd]));
  }

  patch(bytes: Uint8Array, keyStart: number, patchStart: number, patchEnd: number): void {
    this.parts += 1;
    if (patchStart - keyStart < KEY_PREFIX_BYTES) this.#note(keyStart, 'a key is too short');
    if (!this.#patch.pointAt(bytes, patchStart, patchEnd).isWellFormed) this.#note(patchStart, 'a patch is malformed');
    if (this.shown.length >= this.#wanted) return;
    const key = bytes.slice(keyStart, patchStart);
    this.shown.push({ offset: keyStart, kind: 'patch', key, recordBytes: patchEnd - patchStart });
  }

  copy(_change: number, bytes: Uint8Array, keyStart: number, copyStart: number, copyEnd: number): void {
    this.parts += 1;
    if (copyStart - keyStart < KEY_PREFIX_BYTES) this.#note(keyStart, 'a key is too short');
    if (this.shown.length >= this.#wanted) return;
    const key = bytes.slice(keyStart, copyStart);
    this.shown.push({ offset: keyStart, kind: 'copy', key, recordBytes: copyEnd - copyStart });
  }

  state(): void {
    this.states += 1;
  }

  #note(offset: number, detail: string): void {
    if (this.malformed.length < MAX_MALFORMED) this.malformed.push({ offset, detail });
  }
}
