/** The records of a change feed, and the encoding of its changes (`docs/internals/formats/change-feed.md`). */
import { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes, equalBytes, writeU32BigEndian } from '@torc/base/bytes';
import { POSITIONS_PER_SLOT_GROUP } from '@torc/storage/flush-marks/mark';
import { EngineKey, feedBucketOf } from '@torc/storage/key';

const VERSION = 1;
const HEAD_KEY_BYTES = 2;
const ENTRY_KEY_BYTES = 10;

/** An event is stored as its index. `all` has an empty key, and means that any key may have changed. */
export const FEED_EVENTS = ['write', 'delete', 'expiry', 'all'] as const;

export type FeedEvent = (typeof FEED_EVENTS)[number];

export interface FeedChange {
  readonly event: FeedEvent;
  readonly key: Uint8Array;
}

/** Each slot group of a database has a log. */
export interface LogId {
  readonly db: number;
  readonly group: number;
}

/** A log has the entries after `trimmed`, up to `last`. Number 0 stands for its start, and has the check 0. */
export interface LogHead {
  /** Random. A new one invalidates all cursors of the database. */
  readonly id: number;
  /** 0 if the log is stopped. */
  readonly keepSeconds: number;
  readonly trimmed: number;
  readonly trimmedCheck: number;
  readonly last: number;
  readonly lastCheck: number;
  /** The size of the entries' records. */
  readonly sizeBytes: number;
  /** The time of the first entry, if there is one. */
  readonly oldestMs: number;
}

export const EMPTY_LOG: Omit<LogHead, 'id' | 'keepSeconds'> = {
  trimmed: 0,
  trimmedCheck: 0,
  last: 0,
  lastCheck: 0,
  sizeBytes: 0,
  oldestMs: 0,
};

export interface LogEntry {
  /** Random. It tells the entry from one with the same number in another history. */
  readonly check: number;
  readonly timeMs: number;
  readonly changes: Uint8Array;
}

/** Returns the key of an entry, or without a number that of the head. `into` may be an earlier result. */
export function logKeyOf({ db, group }: LogId, number?: number, into: EngineKey = new EngineKey()): EngineKey {
  if (into.end === 0) into.bytes = new Uint8Array(ENTRY_KEY_BYTES);
  const { bytes } = into;
  into.bucket = feedBucketOf(db);
  into.position = group * POSITIONS_PER_SLOT_GROUP;
  into.end = number === undefined ? HEAD_KEY_BYTES : ENTRY_KEY_BYTES;
  into.hash = -1;
  bytes[0] = group >>> 8;
  bytes[1] = group;
  if (number === undefined) return into;
  writeU32BigEndian(bytes, HEAD_KEY_BYTES, Math.floor(number / 2 ** 32));
  writeU32BigEndian(bytes, HEAD_KEY_BYTES + 4, number >>> 0);
  return into;
}

/** A shortened key, such as a separator of a table, counts as padded with zeros. */
export function numberOfEntryKey({ bytes, start, end }: EngineKey): number {
  let number = 0;
  for (let at = start + HEAD_KEY_BYTES; at < start + ENTRY_KEY_BYTES; at += 1)
    number = number * 256 + (at < end ? (bytes[at] as number) : 0);
  return number;
}

export function writeHead(writer: ByteWriter, head: LogHead): void {
  writer.u8(VERSION);
  writer.u32(head.id);
  writer.u32(head.keepSeconds);
  writer.u53(head.trimmed);
  writer.u32(head.trimmedCheck);
  writer.u53(head.last);
  writer.u32(head.lastCheck);
  writer.u53(head.sizeBytes);
  writer.u53(head.oldestMs);
}

export function decodeHead(bytes: Uint8Array, start: number, end: number): LogHead {
  const reader = readerOf(bytes, start, end);
  return {
    id: reader.u32(),
    keepSeconds: reader.u32(),
    trimmed: reader.u53(),
    trimmedCheck: reader.u32(),
    last: reader.u53(),
    lastCheck: reader.u32(),
    sizeBytes: reader.u53(),
    oldestMs: reader.u53(),
  };
}

export function writeEntry(writer: ByteWriter, { check, timeMs, changes }: LogEntry): void {
  writer.u8(VERSION);
  writer.u32(check);
  writer.u53(timeMs);
  writer.raw(changes);
}

/** The result refers to `bytes`. */
export function decodeEntry(bytes: Uint8Array, start: number, end: number): LogEntry {
  const reader = readerOf(bytes, start, end);
  return { check: reader.u32(), timeMs: reader.u53(), changes: bytes.subarray(reader.at, end) };
}

export function writeChange(writer: ByteWriter, event: FeedEvent, key: Uint8Array, start: number, end: number): void {
  writer.u8(FEED_EVENTS.indexOf(event));
  writer.varint(end - start);
  const at = writer.grow(end - start);
  copyBytes(key, start, end, writer.bytes, at);
}

/** The keys refer to `changes`. */
export function decodeChanges(changes: Uint8Array): FeedChange[] {
  const decoded: FeedChange[] = [];
  for (const reader = new ByteReader('list of changes', changes); !reader.isDone;)
    decoded.push({ event: reader.choice(FEED_EVENTS, 'event'), key: reader.raw(reader.varint()) });
  return decoded;
}

export function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  return key.length >= prefix.length && equalBytes(key, 0, prefix.length, prefix, 0, prefix.length);
}

function readerOf(bytes: Uint8Array, start: number, end: number): ByteReader {
  const reader: ByteReader = new ByteReader('record of a change feed', bytes, start, end);
  reader.require(reader.u8() === VERSION, 'unknown version');
  return reader;
}
