/**
 * INCR and its kin: one addition to a whole number of 64 bits, exact. The hot path makes no object but the closure: digits are
 * read from the stored bytes and written into one buffer that the write copies from at once.
 */
import { asciiBytes } from '@torc/base/bytes';
import { NOT_AN_INTEGER } from '../../command.ts';
import { INT64_MIN, addInt64, parseInt64, type Int64 } from '../../values/int64.ts';
import { updateKey, KEEP, WRITE } from '../../key-access.ts';
import { parseLongDouble, addLongDouble, longDoubleText } from '../../values/long-double.ts';
import type { Session } from '../../session.ts';
import type { Row } from '../../table/row.ts';

const incr: Row = {
  name: 'incr',
  writes: true,
  arity: 2,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'access', 'update'], first: 1, last: 0, step: 1 }],
  since: '1.0.0',
  summary: 'Adds one to a whole number.',
  syntax: 'key',
  run: (session) => addToCounter(session, 1),
};

const decr: Row = {
  ...incr,
  name: 'decr',
  since: '1.0.0',
  summary: 'Takes one from a whole number.',
  run: (session) => addToCounter(session, -1),
};

const incrby: Row = {
  ...incr,
  name: 'incrby',
  arity: 3,
  since: '1.0.0',
  summary: 'Adds to a whole number.',
  syntax: 'key increment:integer',
  run(session): void {
    const by = session.int64(2);
    if (by === undefined) return session.reply.error(NOT_AN_INTEGER);
    addToCounter(session, by);
  },
};

const decrby: Row = {
  ...incr,
  name: 'decrby',
  arity: 3,
  since: '1.0.0',
  summary: 'Takes from a whole number.',
  syntax: 'key decrement:integer',
  run(session): void {
    const by = session.int64(2);
    if (by === undefined) return session.reply.error(NOT_AN_INTEGER);
    if (by === INT64_MIN) return session.reply.error('ERR decrement would overflow');
    addToCounter(session, -by);
  },
};

const NOTHING = { mantissa: 0n, exponent: 0 };

/** INCRBYFLOAT key increment: as Redis adds on x86, to the last digit. */
const incrbyfloat: Row = {
  ...incr,
  name: 'incrbyfloat',
  arity: 3,
  since: '2.6.0',
  summary: 'Adds to a number with a fraction.',
  syntax: 'key increment:double',
  run(session): void {
    const { args, reply } = session;
    let problem = '';
    let text: Uint8Array = args.bytes;
    const wrote = updateKey(session, 1, (current, next) => {
      const value = current.live ? parseLongDouble(current.bytes, current.valueStart, current.valueEnd) : NOTHING;
      const by = parseLongDouble(args.bytes, args.starts[2] as number, args.ends[2] as number);
      if (value === undefined || by === undefined) {
        problem = 'ERR value is not a valid float';
        return KEEP;
      }
      const sum = value === 'infinite' || by === 'infinite' ? undefined : addLongDouble(value, by);
      if (sum === undefined) {
        problem = 'ERR increment would produce NaN or Infinity';
        return KEEP;
      }
      text = asciiBytes(longDoubleText(sum));
      next.value(text, 0, text.length, current.live ? current.expiresAtMs : 0);
      return WRITE;
    });
    if (wrote) reply.bulk(text, 0, text.length);
    else reply.error(problem);
  },
};

/** The longest is `-9223372036854775808`. */
const DIGITS = new Uint8Array(20);

/** Adds to argument 1, of which nothing counts as 0, and answers the sum. Its expiry stays. */
function addToCounter(session: Session, by: Int64): void {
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

export const COUNTER_ROWS: readonly Row[] = [incr, decr, incrby, decrby, incrbyfloat];
