/**
 * CRC-32C (Castagnoli, RFC 3720 appendix B.4). Long inputs are processed eight bytes at a time.
 *
 * `seed` is the checksum of the preceding data: `crc32c(b, crc32c(a))` equals `crc32c(a + b)`. The file formats derive
 * the seed from the location (segment, file, offset), so that valid data at the wrong location fails the check.
 */
const POLYNOMIAL = 0x82f63b78;

/** Eight consecutive tables of 256 entries. Table k holds the CRC of a byte followed by k zero bytes. */
const TABLES: Int32Array = makeTables();

function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte += 1) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit += 1) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    tables[byte] = crc;
  }
  for (let i = 256; i < tables.length; i += 1) {
    const before = tables[i - 256] as number;
    tables[i] = (before >>> 8) ^ (tables[before & 0xff] as number);
  }
  return tables;
}

/**
 * Minimum input length for the algorithm that processes eight bytes at a time. For shorter inputs, creating its
 * DataView and loading its seven extra lookup tables into the CPU cache costs more than it saves.
 */
const LONG_BYTES = 320;

/** Long inputs are processed in calls of this size, for the reason given in `xxh32.ts`. */
const CALL_BYTES: number = 16 * 1024;

export function crc32c(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  const t = TABLES;
  let crc = ~seed;
  let i = start;
  if (end - start >= LONG_BYTES) {
    const stop = end - ((end - start) & 7);
    const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    for (let at = start; at < stop; at += CALL_BYTES) crc = longCrc(words, at, Math.min(at + CALL_BYTES, stop), crc);
    i = stop;
  }
  for (; i < end; i += 1) crc = (crc >>> 8) ^ (t[(crc ^ (bytes[i] as number)) & 0xff] as number);
  return ~crc >>> 0;
}

/**
 * Computes the CRC of a long input, eight bytes per iteration, loaded as two 32-bit words. Each iteration first does
 * the table lookups that do not depend on the CRC from the previous iteration.
 */
function longCrc(words: DataView, start: number, end: number, before: number): number {
  const t = TABLES;
  let crc = before | 0;
  for (let i = start | 0; i < end; i = (i + 8) | 0) {
    const a = crc ^ words.getInt32(i, true);
    const b = words.getInt32((i + 4) | 0, true);
    const second =
      (t[768 + (b & 0xff)] as number) ^
      (t[512 + ((b >>> 8) & 0xff)] as number) ^
      (t[256 + ((b >>> 16) & 0xff)] as number) ^
      (t[b >>> 24] as number);
    crc =
      second ^
      (t[1792 + (a & 0xff)] as number) ^
      (t[1536 + ((a >>> 8) & 0xff)] as number) ^
      (t[1280 + ((a >>> 16) & 0xff)] as number) ^
      (t[1024 + (a >>> 24)] as number);
  }
  return crc;
}
