/**
 * The fast path for overwrites: applies a blind write (one without a causal context) to the existing encoded record in
 * place. This is possible because the version vector keeps its size: the write only extends one of its timestamp
 * intervals. The new value is stored after the vector.
 *
 * The record starts at offset `at` of the DataView `words`. A DataView reads a 32-bit word in one load, where a byte
 * array needs four. `in-place.prop.test.ts` checks the results against `encoded-record.ts`.
 */
import { FLAG_TOMBSTONE, VERSION_VECTOR_INTERVAL_BYTES, RECORD_HEADER_BYTES } from './codec.ts';
import { recordFlagsForBlindWrite, type BlindWriteMetadata, recordVersionOf } from './encoded-record.ts';

const TWO_32 = 4294967296;

/**
 * Holds the result of scanning the version vector of a record that is about to be overwritten. One instance is reused
 * for every scan, to avoid allocation. Even returning a timestamp as a plain number would allocate, because V8 boxes
 * numbers that exceed 32 bits when they are passed or returned.
 */
export class VersionVectorScanResult {
  /** The highest timestamp in the version vector. The new write's timestamp must exceed it. */
  highest = 0;
  /**
   * Offset of the version vector entry whose timestamp interval the write extends, or -1 if the write needs a new
   * entry.
   */
  own = -1;

  scan(words: DataView, at: number, writer: { readonly actor: number; readonly lineageFloor: number }): void {
    let highest = 0;
    let own = -1;
    let ownUpto = 0;
    const end = at + RECORD_HEADER_BYTES + words.getUint16(at + 4, true) * VERSION_VECTOR_INTERVAL_BYTES;
    for (let entry = at + RECORD_HEADER_BYTES; entry < end; entry += VERSION_VECTOR_INTERVAL_BYTES) {
      const upto = words.getUint32(entry + 12, true) + words.getUint32(entry + 16, true) * TWO_32;
      if (upto > highest) highest = upto;
      if (words.getUint32(entry, true) === writer.actor) {
        own = entry;
        ownUpto = upto;
      }
    }
    this.highest = highest;
    this.own = ownUpto >= writer.lineageFloor ? own : -1;
  }
}

/** Returns the number of bytes from the start of the encoded record to the end of its version vector. */
export function versionVectorEndOffset(words: DataView, at: number): number {
  return RECORD_HEADER_BYTES + words.getUint16(at + 4, true) * VERSION_VECTOR_INTERVAL_BYTES;
}

/**
 * Updates an encoded record's header and version vector in place when its key is overwritten. `own` is the offset of
 * the vector's entry for the node that executes the write.
 *
 * Returns the offset at which the caller must write the remaining fields: the optional last-write-wins timestamp, the
 * optional operation id, and the value.
 */
export function overwriteRecordInPlace(words: DataView, at: number, own: number, version: BlindWriteMetadata): number {
  const { stamp } = version;
  const low = stamp >>> 0;
  const high = (stamp / TWO_32) >>> 0;
  // The first four bytes of the record header: the format version, the flags, and a count of one version. The next
  // field, the number of version vector entries, does not change.
  // Keep the variable: with the expression as its argument, profiles showed that `setUint32` was not inlined.
  const firstWord = recordVersionOf(version.type) | (recordFlagsForBlindWrite(version) << 8) | (1 << 16);
  words.setUint32(at, firstWord, true);
  words.setUint32(at + 8, version.valueBytes, true);
  words.setUint32(at + 12, version.actor, true);
  words.setUint32(at + 16, low, true);
  words.setUint32(at + 20, high, true);
  words.setUint32(at + 24, version.expiresAtMs >>> 0, true);
  words.setUint32(at + 28, (version.expiresAtMs / TWO_32) >>> 0, true);
  words.setUint32(own + 12, low, true);
  words.setUint32(own + 16, high, true);
  return at + versionVectorEndOffset(words, at);
}

/**
 * Encodes the header and version vector of a record for a key that has none yet. The vector covers only this write.
 * Returns the offset at which the caller must write the remaining fields: the optional last-write-wins timestamp, the
 * optional operation id, and the value.
 */
export function writeRecordHeaderForNewKey(words: DataView, at: number, version: BlindWriteMetadata): number {
  const own = at + RECORD_HEADER_BYTES;
  words.setUint32(at + 4, 1, true);
  words.setUint32(own, version.actor, true);
  words.setUint32(own + 4, version.stamp >>> 0, true);
  words.setUint32(own + 8, (version.stamp / TWO_32) >>> 0, true);
  return overwriteRecordInPlace(words, at, own, version);
}

export function readIsTombstone(words: DataView, at: number): boolean {
  return (words.getUint8(at + 1) & FLAG_TOMBSTONE) !== 0;
}

export function readSiblingCount(words: DataView, at: number): number {
  return words.getUint16(at + 2, true);
}

export function readWinningSiblingStamp(words: DataView, at: number): number {
  return words.getUint32(at + 16, true) + words.getUint32(at + 20, true) * TWO_32;
}

/** Returns the winning version's expiry time in ms since 1970, or 0 if it does not expire. */
export function readWinningSiblingExpiresAtMs(words: DataView, at: number): number {
  return words.getUint32(at + 24, true) + words.getUint32(at + 28, true) * TWO_32;
}
