/**
 * A patch turns one version of a head or page into the next. The commit log and replication carry it instead of the
 * new record (`docs/internals/formats/commit-log.md`).
 *
 *     u32  actor of the base version, and of the new one
 *     u53  stamp of the base version
 *     u53  new stamp
 *     u53  new first stamp, or 0 if the record has none
 *     splices: u16 offset in the value | u16 bytes removed | u16 bytes inserted | the inserted bytes
 *
 * Each splice applies to the result of the previous one. The new stamp extends the actor's last interval in the version
 * vector; a page's vector is replaced by the new dot. Type and expiry stay as they are.
 */
import { copyBetweenDataViews, dataViewOf, moveBytes } from '../bytes.ts';
import {
  FLAG_HAS_LAST_WRITE_WINS_STAMP,
  FLAG_OPERATION_ID,
  VERSION_VECTOR_INTERVAL_BYTES,
  VALUE_TYPE_SHIFT,
  COLLECTION_RECORD_FORMAT_VERSION,
  RECORD_HEADER_BYTES,
} from './codec.ts';
import { readSiblingCount, versionVectorEndOffset } from './in-place.ts';
import { COLLECTION_PAGE_VALUE_TYPE } from './value-type.ts';

export const PATCH_HEADER_BYTES = 28;

/** A record may not exceed this size before, between or after the splices of a patch. */
export const MAX_PATCHED_RECORD_BYTES = 8128;

const BASE_STAMP_AT = 4;
const STAMP_AT = 12;
const FIRST_STAMP_AT = 20;
const SPLICE_HEAD_BYTES = 6;
const TWO_32 = 4294967296;
/** The bits of a stamp's high word that must be 0. */
const ABOVE_STAMP = ~0x1fffff;

/** Writes the fixed fields of a patch for the record at `at`. The splices follow at `PATCH_HEADER_BYTES`. */
export function writePatchHeader(
  into: DataView,
  record: DataView,
  at: number,
  { stamp, firstStamp }: { readonly stamp: number; readonly firstStamp: number },
): void {
  into.setInt32(0, record.getInt32(at + 12, true), true);
  copyStamp(record, at + 16, into, BASE_STAMP_AT);
  into.setUint32(STAMP_AT, stamp >>> 0, true);
  into.setUint32(STAMP_AT + 4, (stamp / TWO_32) >>> 0, true);
  into.setUint32(FIRST_STAMP_AT, firstStamp >>> 0, true);
  into.setUint32(FIRST_STAMP_AT + 4, (firstStamp / TWO_32) >>> 0, true);
}

/** A reusable view of an encoded patch. */
export class RecordPatchView {
  words: DataView = dataViewOf(new Uint8Array(0));
  start = 0;
  end = 0;
  /** The size of the patched record. Set by `fits`. */
  sizeBytes = 0;
  /** The room that `applyTo` needs for the record. Set by `fits`. */
  peakBytes = 0;
  #bytes: Uint8Array | undefined;
  /** The offsets of the value and of the interval to extend, from the start of the record. */
  #valueAt = 0;
  #intervalAt = 0;
  readonly #ignoresBase: boolean;

  /** `ignoresBase` plants a bug. */
  constructor(ignoresBase = false) {
    this.#ignoresBase = ignoresBase;
  }

  pointAt(bytes: Uint8Array, start: number, end: number): this {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.words = dataViewOf(bytes);
    }
    this.start = start;
    this.end = end;
    return this;
  }

  /** Whether the encoding is valid, as far as that can be told without the base. */
  get isWellFormed(): boolean {
    const { words, start, end } = this;
    let at = start + PATCH_HEADER_BYTES;
    while (at + SPLICE_HEAD_BYTES <= end) at += SPLICE_HEAD_BYTES + words.getUint16(at + 4, true);
    if (at !== end) return false;
    const highWords = words.getInt32(start + STAMP_AT + 4, true) | words.getInt32(start + FIRST_STAMP_AT + 4, true);
    return (highWords & ABOVE_STAMP) === 0 && compareStamps(words, start + BASE_STAMP_AT, words, start + STAMP_AT) < 0;
  }

  /** Whether the valid record `[at, end)` is this patch's base, and the patch yields a valid record from it. */
  fits(record: DataView, at: number, end: number): boolean {
    if (!this.isWellFormed || record.getUint8(at) !== COLLECTION_RECORD_FORMAT_VERSION) return false;
    const flags = record.getUint8(at + 1);
    if (readSiblingCount(record, at) !== 1 || (flags & FLAG_OPERATION_ID) !== 0) return false;
    const { words, start } = this;
    const isBase = compareStamps(record, at + 16, words, start + BASE_STAMP_AT) === 0;
    if (record.getInt32(at + 12, true) !== words.getInt32(start, true) || !(isBase || this.#ignoresBase)) return false;
    const hasFirstStamp = (flags & FLAG_HAS_LAST_WRITE_WINS_STAMP) !== 0;
    const firstStampBits =
      words.getInt32(start + FIRST_STAMP_AT, true) | words.getInt32(start + FIRST_STAMP_AT + 4, true);
    if (hasFirstStamp === (firstStampBits === 0)) return false;
    const vectorBytes = versionVectorEndOffset(record, at);
    this.#valueAt = vectorBytes + (hasFirstStamp ? 8 : 0);
    // A record's vector covers its version, so the actor has an interval.
    let interval = at + vectorBytes - VERSION_VECTOR_INTERVAL_BYTES;
    while (interval > at + RECORD_HEADER_BYTES && record.getInt32(interval, true) !== words.getInt32(start, true))
      interval -= VERSION_VECTOR_INTERVAL_BYTES;
    this.#intervalAt = interval - at;
    return compareStamps(record, interval + 12, words, start + STAMP_AT) < 0 && this.#measure(end - at);
  }

  /**
   * Patches the record for which `fits` has just returned true, or a copy of it. It needs `peakBytes` of room.
   * `record` is a view of `bytes`.
   */
  applyTo(bytes: Uint8Array, record: DataView, at: number): void {
    const { words, start, end } = this;
    const valueAt = at + this.#valueAt;
    let valueEnd = valueAt + record.getInt32(at + 8, true);
    for (let from = start + PATCH_HEADER_BYTES; from < end;) {
      const to = valueAt + words.getUint16(from, true);
      const removedBytes = words.getUint16(from + 2, true);
      const insertedBytes = words.getUint16(from + 4, true);
      if (removedBytes !== insertedBytes && to + removedBytes < valueEnd) {
        moveBytes(bytes, record, to + insertedBytes, to + removedBytes, valueEnd);
      }
      from += SPLICE_HEAD_BYTES;
      copyBetweenDataViews(words, from, from + insertedBytes, record, to);
      from += insertedBytes;
      valueEnd += insertedBytes - removedBytes;
    }
    const flags = record.getUint8(at + 1);
    const interval = at + this.#intervalAt;
    record.setInt32(at + 8, valueEnd - valueAt, true);
    copyStamp(words, start + STAMP_AT, record, at + 16);
    copyStamp(words, start + STAMP_AT, record, interval + 12);
    if (flags >>> VALUE_TYPE_SHIFT === COLLECTION_PAGE_VALUE_TYPE)
      copyStamp(words, start + STAMP_AT, record, interval + 4);
    if ((flags & FLAG_HAS_LAST_WRITE_WINS_STAMP) !== 0) copyStamp(words, start + FIRST_STAMP_AT, record, valueAt - 8);
  }

  /** Computes the sizes. Returns false if a splice lies outside the value, or the record becomes too large. */
  #measure(recordBytes: number): boolean {
    const { words, end } = this;
    let sizeBytes = recordBytes;
    let peakBytes = recordBytes;
    for (let at = this.start + PATCH_HEADER_BYTES; at < end;) {
      const removedBytes = words.getUint16(at + 2, true);
      const insertedBytes = words.getUint16(at + 4, true);
      if (this.#valueAt + words.getUint16(at, true) + removedBytes > sizeBytes) return false;
      sizeBytes += insertedBytes - removedBytes;
      if (sizeBytes > peakBytes) peakBytes = sizeBytes;
      at += SPLICE_HEAD_BYTES + insertedBytes;
    }
    this.sizeBytes = sizeBytes;
    this.peakBytes = peakBytes;
    return peakBytes <= MAX_PATCHED_RECORD_BYTES;
  }
}

/** Compares two encoded stamps word by word, because V8 would allocate a heap number to return a stamp. */
function compareStamps(a: DataView, aAt: number, b: DataView, bAt: number): number {
  const offset = a.getInt32(aAt + 4, true) === b.getInt32(bAt + 4, true) ? 0 : 4;
  const ofA = a.getUint32(aAt + offset, true);
  const ofB = b.getUint32(bAt + offset, true);
  return ofA < ofB ? -1 : ofA > ofB ? 1 : 0;
}

function copyStamp(from: DataView, start: number, into: DataView, at: number): void {
  into.setInt32(at, from.getInt32(start, true), true);
  into.setInt32(at + 4, from.getInt32(start + 4, true), true);
}
