/**
 * INCR and its kin: one addition to a whole number of 64 bits, exact. The hot path makes no object but the closure: digits are
 * read from the stored bytes and written into one buffer that the write copies from at once.
 */
import { NOT_AN_INTEGER } from '../../command.ts';
import { addInt64, parseInt64, type Int64 } from '../../values/int64.ts';
import { KEEP, updateKey, WRITE } from '../../key-access.ts';
import type { Session } from '../../session.ts';

/** The longest is `-9223372036854775808`. */
const DIGITS = new Uint8Array(20);

/** Adds to argument 1, of which nothing counts as 0, and answers the sum. Its expiry stays. */
export function addToCounter(session: Session, by: Int64): void {
  let sum: Int64 | undefined = 0;
  let isNumber = true;
  const wrote = updateKey(session, 1, (current, next) => {
    const { bytes, valueStart, valueEnd } = current;
    const value = current.live ? parseInt64(bytes, valueStart, valueEnd) : 0;
    isNumber = value !== undefined;
    sum = value === undefined ? undefined : addInt64(value, by);
    if (sum === undefined) return KEEP;
    next.value(DIGITS, 0, writeDecimal(sum), current.live ? current.expiresAtMs : 0);
    return WRITE;
  });
  if (wrote) session.reply.int64(sum);
  else session.reply.error(isNumber ? 'ERR increment or decrement would overflow' : NOT_AN_INTEGER);
}

/** Writes the digits to the front of `DIGITS`; answers how many there are. */
function writeDecimal(value: Int64): number {
  if (typeof value === 'bigint' || value < 0) {
    const text = value.toString();
    for (let i = 0; i < text.length; i += 1) DIGITS[i] = text.charCodeAt(i);
    return text.length;
  }
  let digits = 1;
  for (let power = 10; power <= value; power *= 10) digits += 1;
  let rest = value;
  for (let at = digits - 1; at >= 0; at -= 1) {
    const tenth = Math.floor(rest / 10);
    DIGITS[at] = 0x30 + (rest - tenth * 10);
    rest = tenth;
  }
  return digits;
}
