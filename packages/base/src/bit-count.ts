/** Counts set bits, a word at a time. */

const BLOCK_BYTES = 32;

export function onesInWord(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

/** Counts the set bits of the bytes in `[start, end)`. */
export function onesInRange(words: DataView, start: number, end: number): number {
  const blocksEnd = end - (Math.max(0, end - start) % BLOCK_BYTES);
  let count = onesInBlocks(words, start, blocksEnd);
  for (let at = blocksEnd; at < end; at += 1) count += onesInWord(words.getUint8(at));
  return count;
}

/** The Harley-Seal method: full adders keep a sum for each of the 32 columns, so only its eights must be counted. */
function onesInBlocks(words: DataView, start: number, end: number): number {
  let [ones, twos, fours, eightCount] = [0, 0, 0, 0];
  for (let at = start | 0; at < end; at = (at + BLOCK_BYTES) | 0) {
    const a = words.getInt32(at, true);
    const b = words.getInt32((at + 4) | 0, true);
    const c = words.getInt32((at + 8) | 0, true);
    const d = words.getInt32((at + 12) | 0, true);
    const e = words.getInt32((at + 16) | 0, true);
    const f = words.getInt32((at + 20) | 0, true);
    const g = words.getInt32((at + 24) | 0, true);
    const h = words.getInt32((at + 28) | 0, true);
    const twosAB = carryOf(ones, a, b);
    const twosCD = carryOf((ones ^= a ^ b), c, d);
    const twosEF = carryOf((ones ^= c ^ d), e, f);
    const twosGH = carryOf((ones ^= e ^ f), g, h);
    ones ^= g ^ h;
    const firstFours = carryOf(twos, twosAB, twosCD);
    const secondFours = carryOf((twos ^= twosAB ^ twosCD), twosEF, twosGH);
    twos ^= twosEF ^ twosGH;
    eightCount += onesInWord(carryOf(fours, firstFours, secondFours));
    fours ^= firstFours ^ secondFours;
  }
  return 8 * eightCount + 4 * onesInWord(fours) + 2 * onesInWord(twos) + onesInWord(ones);
}

function carryOf(a: number, b: number, c: number): number {
  return (a & b) | (c & (a ^ b));
}
