/**
 * Tracks the command that a partition leader is currently executing. It collects the command's writes for replication,
 * and enforces the limit on their total size. To avoid a copy, the writes are captured as a byte range of the commit
 * log batch that is being filled.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { Refusal } from '@torc/base/errors';
import { copyToSlab } from '@torc/base/slab';
import {
  type RecordChangesByteRange,
  recordChangesInByteRange,
  byteRangeOfRecordChanges,
} from '@torc/cluster/replication/changes';
import type { ByteSpan } from '@torc/collections/pages/span';
import { ENTRY_HEADER_BYTES, ENTRY_TYPE_STATE_VARIABLE } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import { EngineKey, FIRST_RESERVED_BUCKET_NUMBER, KEY_PREFIX_BYTES } from '@torc/storage/key';
import { ExpiredHashFields } from './expired-hash-fields.ts';

export class RunningCommand {
  /**
   * The timestamp at which another node forwarded this command, or 0 if there is no such timestamp. If the command's
   * writes conflict with concurrent writes, they are ranked by this timestamp.
   */
  sentStamp = 0;
  /** The timestamp that decides lock conflicts. Unlike `sentStamp`, it is also set in the slices of a long run. */
  age = 0;
  isActive = false;
  /**
   * Set if a commit log batch could not be written to disk while the command was running. The command must then stop,
   * because its further writes would not be replicated.
   */
  isHalted = false;
  /**
   * The keys, or `ExpiredHashFields`, that the most recent command found expired, or `undefined` if there were none.
   */
  expired: EngineKey[] | undefined;
  /** Called if the commit log is about to write its current batch to disk in the middle of this command. */
  onCut: () => void = () => {};
  /** Called before a command ends, and before each log batch is written. Its writes belong to that command or batch. */
  beforeCommit: ((isBatch: boolean) => void) | undefined;
  /** Set while changed keys lack the rows of their search indexes. It is called before `beforeCommit`. */
  writeRows: (() => void) | undefined;
  readonly #engine: Engine;
  readonly #maxBytes: number;
  readonly #range = { ...byteRangeOfRecordChanges(new Uint8Array(0)) };
  /**
   * The number of the commit log batch to which the command's changes are being added. `#fromBytes` is the offset in
   * that batch at which the changes begin. Both fields are updated if the batch is written to disk while the command
   * runs.
   */
  #batch = 0;
  #fromBytes = 0;
  /** A buffer that collects the command's changes when they do not form one contiguous range of a commit log batch. */
  #copied: ByteWriter | undefined;
  #writtenBytes = 0;

  constructor(engine: Engine, maxBytes: number) {
    this.#engine = engine;
    this.#maxBytes = maxBytes;
    engine.beforeBatch(() => {
      this.writeRows?.();
      this.beforeCommit?.(true);
      if (!this.isActive) return;
      this.onCut();
      this.#copy(this.#take());
    });
  }

  begin(sentStamp: number, age: number = sentStamp): void {
    this.age = age;
    this.sentStamp = sentStamp;
    this.isActive = true;
    this.isHalted = false;
    this.expired = undefined;
    this.#copied = undefined;
    this.#batch = this.#engine.openBatch;
    this.#fromBytes = this.#engine.openBytes;
    this.#writtenBytes = 0;
  }

  /**
   * Ends the current command, and returns the commit log entries that it wrote to user databases, if any. The returned
   * object is reused for the next command. The bytes that it refers to stay valid until the current commit log batch is
   * written to disk.
   */
  end(): RecordChangesByteRange | undefined {
    if (this.#engine.flushMarks.any) this.#engine.flushMarks.saveKeyCounts();
    this.writeRows?.();
    this.beforeCommit?.(false);
    this.sentStamp = 0;
    this.isActive = false;
    const range = this.#take();
    const { words, end } = range;
    // Skip leading state entries. They would otherwise force a copy of the whole range, which may hold a large record.
    while (range.start < end && !isOfClient(words, range.start)) range.start = entryEnd(words, range.start);
    const { start } = range;
    let at = start;
    while (at < end && isOfClient(words, at)) at = entryEnd(words, at);
    if (at < end || this.#copied !== undefined) this.#copy(range);
    else if (start < end) return range;
    return this.#copied && byteRangeOfRecordChanges(this.#copied.written);
  }

  /** Runs `work`, which must not sync. Returns a copy of its log entries, which do not count as any command's. */
  apart(work: () => void): RecordChangesByteRange | undefined {
    if (this.isActive) this.#copy(this.#take());
    const { openBytes } = this.#engine;
    work();
    const { bytes, end, payloadBytes } = this.#engine.log.open;
    if (this.isActive) this.#take();
    if (payloadBytes === openBytes) return undefined;
    return byteRangeOfRecordChanges(copyToSlab(bytes, end - payloadBytes + openBytes, end));
  }

  /**
   * Runs `work`, whose writes rank just above the versions that they replace. It is for the node's own maintenance of a
   * collection's head: a hinted write that would have won against the old head still wins.
   */
  keepingRank(work: () => void): void {
    const { sentStamp } = this;
    this.sentStamp = 1;
    try {
      work();
    } finally {
      this.sentStamp = sentStamp;
    }
  }

  foundExpired(key: EngineKey): void {
    if (!this.isActive) return;
    const { bucket, bytes, start, end } = key;
    this.expired ??= [];
    this.expired.push(
      key instanceof ExpiredHashFields ? key : new EngineKey().pointAt(bucket, bytes.slice(start, end), 0, end - start),
    );
  }

  /** Returns the list for the expired fields of a hash that was read at `nowMs`, or `undefined` if none is needed. */
  foundExpiredFields(db: number, { bytes, start, end }: ByteSpan, nowMs: number): ExpiredHashFields | undefined {
    if (!this.isActive) return undefined;
    const fields = new ExpiredHashFields(nowMs);
    fields.pointAt(db, bytes.slice(start, end), 0, end - start);
    this.foundExpired(fields);
    return fields;
  }

  /**
   * Throws a `Refusal` if `bytes` more would exceed the size limit for one command's changes. The limit exists because
   * all changes of a command must fit into one replication message.
   */
  requireRoom(bytes: number): void {
    if (this.isActive && this.isHalted) throw new Refusal('disk-full', this.#engine.fullDiskMessage());
    if (!this.isActive || this.#writtenBytes + bytes <= this.#maxBytes) return;
    throw new Refusal(
      'value-too-long',
      `on a ring, a command or transaction may change at most ${this.#maxBytes} bytes; nothing was written`,
    );
  }

  /** The bytes that the current command may still write. */
  get roomBytes(): number {
    return this.isActive ? this.#maxBytes - this.#writtenBytes : Infinity;
  }

  wrote(bytes: number): void {
    this.#writtenBytes += ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES + bytes;
  }

  /**
   * Returns the entries that were added to the current commit log batch since the command began, or since the previous
   * call of this method.
   */
  #take(): { words: DataView; start: number; end: number } {
    const { words, end, payloadBytes } = this.#engine.log.open;
    const range = this.#range;
    if (range.words !== words) range.words = words;
    // Convert an offset in the whole batch to one in its last buffer, which holds all entries of this command.
    range.start = end - payloadBytes + (this.#engine.openBatch === this.#batch ? this.#fromBytes : 0);
    range.end = end;
    this.#batch = this.#engine.openBatch;
    this.#fromBytes = payloadBytes;
    return range;
  }

  #copy({ words, start, end }: RecordChangesByteRange): void {
    for (let at = start; at < end; at = entryEnd(words, at)) {
      if (!isOfClient(words, at)) continue;
      this.#copied ??= new ByteWriter();
      this.#copied.raw(recordChangesInByteRange({ words, start: at, end: entryEnd(words, at) }));
    }
  }
}

/** False for the engine's internal state entries, and for records of system buckets. */
function isOfClient(words: DataView, at: number): boolean {
  const kind = words.getUint8(at + 3) & 0x0f;
  return kind !== ENTRY_TYPE_STATE_VARIABLE && words.getUint16(at + ENTRY_HEADER_BYTES) < FIRST_RESERVED_BUCKET_NUMBER;
}

function entryEnd(words: DataView, at: number): number {
  return at + ENTRY_HEADER_BYTES + (words.getInt32(at, true) & 0xffffff) + words.getInt32(at + 4, true);
}
