/**
 * Reads a manifest file, distinguishing damage from a torn tail as the log does (`commit-log/log-reader.ts`).
 *
 * The header and the first frame (the snapshot) were durable before the file got its final name, so an error in them is
 * always damage. After them, reading stops at the first invalid frame. If a later valid frame records that offset as
 * durable, that is damage too. Otherwise it is a torn tail from a crash.
 */
import { DamageError, CodecError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import {
  FILE_HEADER_BYTES,
  FRAME_TYPE_CLEAN_SHUTDOWN,
  FRAME_TYPE_ENTRIES,
  FRAME_HEADER_BYTES,
  paddedFrameBytes,
  type FrameHeader,
} from '../commit-log/frame.ts';
import { LogReader, walkFrames } from '../commit-log/log-reader.ts';
import { manifestNumbers } from '../commit-log/names.ts';
import { readEdit, type DecodedEdit } from './edit-codec.ts';
import { SNAPSHOT_FRAME_NUMBER } from './manifest-file.ts';

export interface FrameWithOffset {
  readonly offset: number;
  readonly frame: FrameHeader;
}

export class ManifestScan {
  readonly path: string;
  readonly number: number;
  readonly version: number;
  readonly fileBytes: number;
  /** The valid frames in order, starting with the snapshot and excluding the closing frame. */
  readonly places: readonly FrameWithOffset[];
  /** End offset of the valid frames. */
  readonly endBytes: number;
  readonly isClosed: boolean;
  /** The damage at `endBytes`. Undefined if the file ends cleanly or with a torn tail. */
  readonly damage: DamageError | undefined;
  readonly #reader: LogReader;

  /**
   * Throws a `DamageError` if the file's header or its first frame (the snapshot) is invalid. `cutDamage` enables a
   * deliberate bug that the simulator is expected to detect.
   */
  constructor(disk: Disk, path: string, cutDamage = false) {
    this.path = path;
    this.#reader = LogReader.open(disk, path, 'manifest');
    const { header, bytes } = this.#reader;
    const named = manifestNumbers([path.slice(path.lastIndexOf('/') + 1)])[0];
    if (named !== undefined && named !== header.number) {
      throw new DamageError(
        path,
        0,
        `the header belongs to manifest ${header.number}, which does not match the file name`,
      );
    }
    if (header.firstBatch !== SNAPSHOT_FRAME_NUMBER)
      throw new DamageError(path, 0, 'the first frame is not the snapshot that a manifest must begin with');
    this.number = header.number;
    this.version = header.version;
    this.fileBytes = bytes.length;
    const places: FrameWithOffset[] = [];
    const walk = walkFrames(this.#reader, bytes.length, (offset, frame) => void places.push({ offset, frame }));
    this.endBytes = walk.endBytes;
    this.isClosed = places.at(-1)?.frame.type === FRAME_TYPE_CLEAN_SHUTDOWN;
    if (this.isClosed) places.pop();
    if (places.length === 0) throw new DamageError(path, FILE_HEADER_BYTES, 'the snapshot frame is invalid');
    this.places = places;
    this.damage = cutDamage ? undefined : this.#damageAt(walk.endBytes);
  }

  /** Number of bytes after the last valid frame. */
  get tailBytes(): number {
    return this.fileBytes - this.endBytes;
  }

  /**
   * Decodes the edit in a frame whose checksum is valid. If the edit cannot be parsed, it was written by faulty code or
   * by a later release. That is reported as a `DamageError`.
   */
  decode({ offset, frame }: FrameWithOffset): DecodedEdit {
    const start = offset + FRAME_HEADER_BYTES;
    try {
      if (frame.type !== FRAME_TYPE_ENTRIES) throw new CodecError(`unexpected frame type ${frame.type}`);
      const decoded = readEdit(this.#reader.bytes, start, start + frame.payloadBytes, frame.entries);
      checkPlace(decoded, frame.batch === SNAPSHOT_FRAME_NUMBER);
      return decoded;
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new DamageError(this.path, offset, `valid checksum but malformed edit: ${error.message}`);
    }
  }

  /**
   * Returns the valid frames that follow the damaged part of the manifest. Salvage mode uses them to recover the later
   * edits.
   */
  framesAfterDamage(): FrameWithOffset[] {
    const places: FrameWithOffset[] = [];
    let at = this.endBytes - 8;
    let nextNumber = (this.places.at(-1)?.frame.batch ?? 0) + 1;
    for (;;) {
      const next = this.#reader.resync(at, this.fileBytes, nextNumber);
      if (next === undefined) return places;
      if (next.frame.type !== FRAME_TYPE_CLEAN_SHUTDOWN) places.push(next);
      nextNumber = next.frame.batch + 1;
      at = next.offset + paddedFrameBytes(next.frame.payloadBytes) - 8;
    }
  }

  /**
   * Decides whether the invalid data at offset `endBytes` is corruption or just a torn write. It is corruption, and an
   * error is returned, if a later valid frame says that the file had already been synced past that offset.
   */
  #damageAt(endBytes: number): DamageError | undefined {
    for (let from = endBytes - 8; ;) {
      const next = this.#reader.resync(from, this.fileBytes, 0);
      if (next === undefined) return undefined;
      if (next.frame.synced > endBytes) {
        return new DamageError(
          this.path,
          endBytes,
          `invalid frame in synced data (a later frame at byte ${next.offset} records the sync): the manifest was damaged after it was written to disk`,
        );
      }
      from = next.offset;
    }
  }
}

/**
 * Checks that the manifest's first frame (the snapshot) has every field, including the secret seed for hashing keys
 * (`hashKeys`), and that later edits do not have that seed.
 */
function checkPlace({ edit, hashKeys }: DecodedEdit, isSnapshot: boolean): void {
  if (!isSnapshot) {
    if (hashKeys !== undefined)
      throw new CodecError(
        'an incremental manifest edit sets the hash function key, which must not appear outside the snapshot',
      );
    return;
  }
  const { logFloor, state, counts, nextTable, removed, countChanges } = edit;
  const whole = [hashKeys, logFloor, state, counts, nextTable].every((field) => field !== undefined);
  if (!whole) throw new CodecError('the snapshot is not complete: a required manifest field is missing');
  if (removed !== undefined || countChanges !== undefined)
    throw new CodecError('the snapshot at the start of the manifest contains incremental changes');
}
