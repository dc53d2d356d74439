/**
 * Decides whether a write is accepted: it checks the sizes of keys, values and whole commands, the free space, and
 * the locks of commands across slots. The checks precede the write, so a rejected write changes nothing.
 */
import type { Advice } from '@torc/base/advice';
import { Refusal } from '@torc/base/errors';
import { encodedRecordBytes } from '@torc/base/record/codec';
import { readHighestVersionVectorStamp, winningSiblingValueOffset } from '@torc/base/record/encoded-record';
import type { TorcRecord } from '@torc/base/record/record';
import { ENTRY_HEADER_BYTES } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import { type EngineKey, KEY_PREFIX_BYTES } from '@torc/storage/key';
import type { RecordView } from '@torc/storage/read/record-view';
import type { NodeLimits } from '../limits.ts';
import type { RunSizeMeter } from '../memory/run-size-meter.ts';
import type { ExpiredKeyAccessReporter, KeyOrHashFieldsTtlKind } from './expired-key-access-reporter.ts';
import type { RunningCommand } from './running-command.ts';
import type { SlotLocks } from './slot-locks.ts';
import type { ValueVersionToWrite } from './views.ts';

/**
 * The most bytes by which a write without a causal context can grow a record's metadata. The write can add a version
 * header, a version vector entry, and a timestamp for ranking concurrent versions.
 */
const GROWTH_BYTES = 64;

export interface WriteSetTotals {
  /** An upper bound on the number of bytes that the writes add to the commit log. */
  readonly logBytes: number;
  /** The highest timestamp in the existing records that a transaction's writes will overwrite. */
  readonly highest: number;
  /** Set if the last of the writes replaces a stored value that has expired. */
  readonly expired?: KeyOrHashFieldsTtlKind | undefined;
}

interface WriteAdmissionDeps {
  readonly engine: Engine;
  /** Shared with the `RecordStore`, so it is valid only within one call. */
  readonly view: RecordView;
  readonly limits: NodeLimits;
  readonly advice: Advice;
  readonly running: RunningCommand;
  readonly expiries: ExpiredKeyAccessReporter;
  readonly slotLocks: SlotLocks;
  readonly runSize: RunSizeMeter;
}

export class WriteAdmission {
  readonly #engine: Engine;
  readonly #view: RecordView;
  readonly #limits: NodeLimits;
  readonly #advice: Advice;
  readonly #running: RunningCommand;
  readonly #expiries: ExpiredKeyAccessReporter;
  readonly #slotLocks: SlotLocks;
  readonly #runSize: RunSizeMeter;
  /**
   * Whether writes skip their check for free space. True only while `withRoom` runs, whose caller has already made that
   * check for all of its writes.
   */
  #hasRoom = false;

  constructor(deps: WriteAdmissionDeps) {
    this.#engine = deps.engine;
    this.#view = deps.view;
    this.#limits = deps.limits;
    this.#advice = deps.advice;
    this.#running = deps.running;
    this.#expiries = deps.expiries;
    this.#slotLocks = deps.slotLocks;
    this.#runSize = deps.runSize;
  }

  get hasRoom(): boolean {
    return this.#hasRoom;
  }

  /**
   * Checks that one more write can be added to a transaction. `pending` holds the size in the commit log and the
   * highest replaced timestamp of the transaction's earlier writes. Returns those totals with this write included.
   * Throws a `Refusal` if the write is rejected, or `NEEDS_DISK_ERROR` if a disk read is needed.
   */
  admit(key: EngineKey, next: ValueVersionToWrite, pending: WriteSetTotals): WriteSetTotals {
    this.check(key, next);
    return this.measure(key, (next.id?.length ?? 0) + next.valueEnd - next.valueStart, pending);
  }

  /** Like `admit`, for a value of `valueBytes`. It checks only the size limit of the whole command. */
  measure(key: EngineKey, valueBytes: number, pending: WriteSetTotals): WriteSetTotals {
    if (this.#slotLocks.any) this.#slotLocks.requireWritable(key);
    const old = this.#view;
    const oldAt = this.#engine.readForWrite(key, old) ? old.start : -1;
    const headBytes = GROWTH_BYTES + (oldAt < 0 ? 0 : winningSiblingValueOffset(old.bytes, oldAt) - oldAt);
    const recordBytes = headBytes + valueBytes;
    const logBytes = pending.logBytes + ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES + key.end - key.start + recordBytes;
    this.#running.requireRoom(logBytes);
    const expired = oldAt < 0 ? undefined : this.#expiries.causeIn(old);
    return { logBytes, highest: Math.max(pending.highest, readHighestVersionVectorStamp(old.bytes, oldAt)), expired };
  }

  /**
   * Adds the size of the rest of `record`, such as its concurrent versions (siblings), to a transaction's estimated
   * size in the commit log. `admitted` is the estimate that `admit` returned for the write `next`. Call this if the
   * write's record has already been built.
   */
  admitRecord(record: TorcRecord, next: ValueVersionToWrite, admitted: WriteSetTotals): WriteSetTotals {
    const logBytes = admitted.logBytes + encodedRecordBytes(record) - (next.valueEnd - next.valueStart);
    this.#running.requireRoom(logBytes);
    return { ...admitted, logBytes };
  }

  /** Throws a `Refusal` if a single write is too large, or if there is no space for it. */
  check(key: EngineKey, next: ValueVersionToWrite): void {
    this.requireSizes(key.end - key.start, next.valueEnd - next.valueStart, next.storedBytes);
    if (this.#running.isActive) this.#running.requireRoom(next.valueEnd - next.valueStart);
    if (this.#hasRoom) return;
    this.#engine.admit(next.tombstone);
    this.#runSize.addWritten(next.valueEnd - next.valueStart);
    if (this.#slotLocks.any) this.#slotLocks.requireWritable(key);
  }

  /** Throws a `Refusal` if only deletes are admitted. */
  requireFreeSpace(): void {
    this.#engine.admit(false);
  }

  /** Throws a `Refusal` if a key or a value is too long. See `ValueVersionToWrite.storedBytes`. */
  requireSizes(keyBytes: number, valueBytes: number, storedBytes = 0): void {
    const limits = this.#limits;
    if (keyBytes > limits.keyBytes) {
      throw new Refusal('key-too-long', `key too long (at most ${limits.keyBytes} bytes); nothing was written`);
    }
    if (valueBytes > limits.valueBytes && valueBytes > storedBytes) {
      const text = `value too long (at most ${limits.valueBytes} bytes): it exceeds ${this.#advice.valueLimit}`;
      throw new Refusal('value-too-long', `${text}; nothing was written`);
    }
  }

  /**
   * Runs `work`, for whose writes the caller has already checked that there is enough space. The writes skip their own
   * space check, and any disk reads in `work` block.
   */
  withRoom(work: () => void): void {
    this.#hasRoom = true;
    this.#runSize.exempt();
    try {
      this.#engine.withLoaded(work);
    } finally {
      this.#hasRoom = false;
    }
  }
}
