/**
 * A blind write over the very record that it replaces: the path of an overwrite. The vector keeps its entries, one of them
 * is extended; then comes the new value. Numbers are read and written as words: one load, where bytes take four.
 *
 * `words` shows the bytes of the record, which begins at `at`. `in-place.prop.test.ts` holds this to `single.ts`.
 */
import { FLAG_TOMBSTONE, INTERVAL_BYTES, RECORD_VERSION, WINNER_BYTES } from './codec.ts';
import { blindFlags, type BlindVersion } from './single.ts';

const TWO_32 = 4294967296;

/**
 * A blind write's summary of the vector that it writes over. One object that is used again: a stamp has more than 32
 * bits, and each that a function is given or returns would be an object of its own.
 */
export class SeenClock {
  /** The highest stamp: the new dot goes above it. */
  highest = 0;
  /** Where the entry of the vector stands that the write extends; -1 when it would open another. */
  own = -1;

  look(words: DataView, at: number, writer: { readonly actor: number; readonly lineageFloor: number }): void {
    let highest = 0;
    let own = -1;
    let ownUpto = 0;
    const end = at + WINNER_BYTES + words.getUint16(at + 4, true) * INTERVAL_BYTES;
    for (let entry = at + WINNER_BYTES; entry < end; entry += INTERVAL_BYTES) {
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

/** How long the record is up to the end of its vector. */
export function vectorEnd(words: DataView, at: number): number {
  return WINNER_BYTES + words.getUint16(at + 4, true) * INTERVAL_BYTES;
}

/** Writes all but first stamp, id and value, and answers where those go. `own` is that of the `SeenClock`. */
export function rewriteBlindRecord(words: DataView, at: number, own: number, version: BlindVersion): number {
  const { stamp } = version;
  const low = stamp >>> 0;
  const high = (stamp / TWO_32) >>> 0;
  // Version, flags, one sibling; the vector's length stays.
  words.setUint32(at, RECORD_VERSION | (blindFlags(version) << 8) | (1 << 16), true);
  words.setUint32(at + 8, version.valueBytes, true);
  words.setUint32(at + 12, version.actor, true);
  words.setUint32(at + 16, low, true);
  words.setUint32(at + 20, high, true);
  words.setUint32(at + 24, version.expiresAtMs >>> 0, true);
  words.setUint32(at + 28, (version.expiresAtMs / TWO_32) >>> 0, true);
  words.setUint32(own + 12, low, true);
  words.setUint32(own + 16, high, true);
  return at + vectorEnd(words, at);
}

/** As `rewriteBlindRecord`, for a key without a record: its version vector is the one dot. */
export function writeFirstRecord(words: DataView, at: number, version: BlindVersion): number {
  const own = at + WINNER_BYTES;
  words.setUint32(at + 4, 1, true);
  words.setUint32(own, version.actor, true);
  words.setUint32(own + 4, version.stamp >>> 0, true);
  words.setUint32(own + 8, (version.stamp / TWO_32) >>> 0, true);
  return rewriteBlindRecord(words, at, own, version);
}

export function isTombstoneIn(words: DataView, at: number): boolean {
  return (words.getUint8(at + 1) & FLAG_TOMBSTONE) !== 0;
}

export function siblingCountIn(words: DataView, at: number): number {
  return words.getUint16(at + 2, true);
}

export function winnerStampIn(words: DataView, at: number): number {
  return words.getUint32(at + 16, true) + words.getUint32(at + 20, true) * TWO_32;
}

/** When the winner expires, in ms since 1970; 0 means never. */
export function winnerExpiresIn(words: DataView, at: number): number {
  return words.getUint32(at + 24, true) + words.getUint32(at + 28, true) * TWO_32;
}
