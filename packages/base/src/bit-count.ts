/** Counts set bits, a word at a time. */

export function onesInWord(word: number): number {
  return Math.imul(onesPerByte(word), 0x01010101) >>> 24;
}

/** Counts the set bits of the bytes in `[start, end)`. */
export function onesInRange(words: DataView, start: number, end: number): number {
  let count = 0;
  let at = start | 0;
  for (const last = (end - 16) | 0; at <= last; at = (at + 16) | 0) {
    // A full adder turns three words into two, whose bits weigh one and two.
    const a = words.getInt32(at, true);
    const b = words.getInt32(at + 4, true);
    const c = words.getInt32(at + 8, true);
    const single = a ^ b ^ c;
    const double = (a & b) | (c & (a ^ b));
    const perByte = onesPerByte(single) + 2 * onesPerByte(double) + onesPerByte(words.getInt32(at + 12, true));
    count += Math.imul(perByte, 0x01010101) >>> 24;
  }
  for (; at < end; at += 1) count += onesPerByte(words.getUint8(at));
  return count;
}

function onesPerByte(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return (nibbles + (nibbles >>> 4)) & 0x0f0f0f0f;
}
