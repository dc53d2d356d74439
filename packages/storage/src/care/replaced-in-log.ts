/**
 * Takes a refused batch back out of the active memtable. The old content was not saved, unless room was short already:
 * the log has it, since the memtable began. So no write pays for an undo that hardly ever comes, and the first batch
 * that meets a full disk costs a look into the log, newest segment first, in the turn.
 */
import { copyBytes } from '@torc/base/bytes';
import { DamageError, DiskError } from '@torc/base/errors';
import type { EntrySink } from '../commit-log/entry.ts';
import { FRAME_CLOSED } from '../commit-log/frame.ts';
import type { FilePorts } from '../commit-log/log-file.ts';
import type { LogEnd } from '../commit-log/log-ports.ts';
import { coverOf, LogReader, walkFrames } from '../commit-log/log-reader.ts';
import { logName } from '../commit-log/names.ts';
import { bucketAt, EngineKey, KEY_PREFIX_BYTES } from '../key.ts';
import type { Memtable } from '../memtable/memtable.ts';

/** Where the active memtable stands in the log. */
export interface LoggedMemtable {
  readonly memtable: Memtable;
  /** Everything in it was written to this segment of the log or a later one. */
  readonly firstSegment: number;
  /** Whether the last entry of each key there is what the memtable has. */
  readonly isWhole: boolean;
}

export class ReplacedInLog {
  readonly #ports: FilePorts;
  readonly #log: { readonly end: LogEnd };
  #logged: LoggedMemtable;

  constructor(ports: FilePorts, log: { readonly end: LogEnd }, logged: LoggedMemtable) {
    this.#ports = ports;
    this.#log = log;
    this.#logged = logged;
    this.expect(false);
  }

  /** Another memtable takes writes. */
  follow(memtable: Memtable, firstSegment: number): void {
    const { savesReplaced } = this.#logged.memtable;
    this.#logged = { memtable, firstSegment, isWhole: true };
    this.expect(savesReplaced);
  }

  /** Whether a batch may be refused soon: what it writes over is saved then. */
  expect(refusal: boolean): void {
    this.#logged.memtable.savesReplaced = refusal || !this.#logged.isWhole;
  }

  /** Takes the open batch back. Answers what is wrong with the log: then the memtable is not what it was, and nothing may go on. */
  takeBack(batch: number): Error | undefined {
    const missing = new Set(this.#logged.memtable.undoBatch(batch));
    if (missing.size === 0 || this.#ports.probe.planted('replaced-records-not-restored')) return undefined;
    this.#ports.probe.reached('replaced-records-read-from-log');
    try {
      this.#restore(missing);
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      // Nobody may take them for what was there before.
      const { memtable } = this.#logged;
      for (const ref of missing) memtable.resize(ref, batch, memtable.recordBytes(ref));
      return error;
    }
    return undefined;
  }

  #restore(missing: Set<number>): void {
    const { memtable, firstSegment } = this.#logged;
    let { number, endBytes: limit } = this.#log.end;
    for (; missing.size > 0; number -= 1) {
      if (number < firstSegment)
        throw new DamageError(logName(number + 1), 0, 'records of the memtable are not in the log');
      const reader = LogReader.open(this.#ports.disk, logName(number), 'log', coverOf(this.#ports.probe));
      restoreFrom(reader, limit, memtable, missing);
      limit = reader.header.previousBytes;
    }
  }
}

/** Restores what the segment has of the missing records, and takes it off the list. */
function restoreFrom(reader: LogReader, limit: number, memtable: Memtable, missing: Set<number>): void {
  const sink = new ReplacedSink(reader.path, memtable, missing);
  const walk = walkFrames(reader, limit, (offset, frame) => {
    if (frame.type !== FRAME_CLOSED) reader.deliver(offset, frame, sink);
  });
  if (walk.endBytes !== limit) throw new DamageError(reader.path, walk.endBytes, 'a frame does not check out');
  sink.end();
}

/** Puts records back where they stood. Of several under a key the last one counts. */
class ReplacedSink implements EntrySink {
  readonly #path: string;
  readonly #memtable: Memtable;
  readonly #missing: Set<number>;
  /** Whether the last entry of the key fits the place. */
  readonly #fits = new Map<number, boolean>();
  readonly #key = new EngineKey();
  /** By the low bits of their positions: nearly all entries are passed over without a look into the memtable. */
  readonly #positions = new Uint8Array(1 << 16);

  constructor(path: string, memtable: Memtable, missing: Set<number>) {
    this.#path = path;
    this.#memtable = memtable;
    this.#missing = missing;
    for (const ref of missing) this.#positions[positionLow(memtable.bytesOf(ref), memtable.keyAt(ref))] = 1;
  }

  record(_change: number, bytes: Uint8Array, keyStart: number, start: number, end: number): void {
    if (this.#positions[positionLow(bytes, keyStart)] === 0) return;
    const memtable = this.#memtable;
    const ref = memtable.find(this.#key.aim(bucketAt(bytes, keyStart), bytes, keyStart + KEY_PREFIX_BYTES, start));
    if (ref === 0 || !this.#missing.has(ref)) return;
    const fits = end - start === memtable.recordBytes(ref);
    if (fits) copyBytes(bytes, start, end, memtable.bytesOf(ref), memtable.recordAt(ref));
    this.#fits.set(ref, fits);
  }

  state(): void {}

  end(): void {
    for (const [ref, fits] of this.#fits) {
      if (!fits) throw new DamageError(this.#path, 0, 'the log has another record than the memtable had');
      this.#missing.delete(ref);
    }
  }
}

/** The position stands behind the bucket. */
function positionLow(bytes: Uint8Array, keyAt: number): number {
  return ((bytes[keyAt + 4] as number) << 8) | (bytes[keyAt + 5] as number);
}
