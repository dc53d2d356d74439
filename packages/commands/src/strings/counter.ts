/**
 * INCR and its variants: exact 64-bit addition. The hot path allocates only a closure: digits are parsed from the
 * stored bytes and written into a shared buffer, which the write copies.
 */
import { asciiBytes, writeDigits, writeLatin1 } from '@torc/base/bytes';
import { NOT_AN_INTEGER, NOT_A_FLOAT } from '../args.ts';
import type { Call } from '../call.ts';
import { CONDITIONAL_WRITE_SKIP, requireStringType, updateKey, CONDITIONAL_WRITE_APPLY } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import type { CommandTableRow } from '../table/row.ts';
import { addInt64, type Int64, INT64_MIN, parseInt64 } from '../values/int64.ts';
import { isPagedString, loadWholeString } from '../values/paged-string-reads.ts';
import { readValueLength, replaceValueKeepingType } from '../values/rewrite.ts';
import { addLongDouble, longDoubleText, MAX_LONG_DOUBLE_CHARS, parseLongDouble } from './long-double.ts';

/** `sign` selects increment or decrement. `amount` is the name of the step argument; without it, the step is 1. */
function counterRow(name: string, sign: 1 | -1, amount?: string): CommandTableRow {
  return {
    name,
    writes: true,
    flags: ['denyoom', 'fast'],
    keySpecs: [{ flags: ['RW', 'access', 'update'] }],
    hasShortReply: true,
    since: '1.0.0',
    summary: `${sign > 0 ? 'Increments' : 'Decrements'} an integer by ${amount === undefined ? 'one' : 'a number'}.`,
    syntax: amount === undefined ? 'key' : `key ${amount}:integer`,
    run(call): void {
      if (amount === undefined) return addToCounter(call, sign);
      const by = call.int64(2);
      if (by === undefined) return call.reply.error(NOT_AN_INTEGER);
      if (sign < 0 && by === INT64_MIN) return call.reply.error('ERR decrement would overflow');
      addToCounter(call, sign < 0 ? -by : by);
    },
  };
}

const NOTHING = { mantissa: 0n, exponent: 0 };

/** INCRBYFLOAT is implemented so that its results match, digit for digit, those of Redis on x86. */
const incrbyfloat: CommandTableRow = {
  ...counterRow('incrbyfloat', 1),
  since: '2.6.0',
  summary: 'Increments a floating-point number.',
  syntax: 'key increment:double',
  run(call): void {
    const { args, reply, view } = call;
    if (readValueLength(call) > MAX_LONG_DOUBLE_CHARS) return reply.error(NOT_A_FLOAT);
    loadWholeString(call, 1);
    const value = view.live ? parseLongDouble(view.bytes, view.valueStart, view.valueEnd) : NOTHING;
    const by = parseLongDouble(args.bytes, args.starts[2] as number, args.ends[2] as number);
    if (value === undefined || by === undefined) return reply.error(NOT_A_FLOAT);
    const sum = value === 'infinite' || by === 'infinite' ? undefined : addLongDouble(value, by);
    if (sum === undefined) return reply.error('ERR increment would produce NaN or Infinity');
    const text = asciiBytes(longDoubleText(sum));
    replaceValueKeepingType(call, text);
    notifyKeyspaceEvent(call, 'incrbyfloat', 1);
    reply.value(text);
  },
};

/** Scratch buffer for the longest result, `-9223372036854775808`. */
const DIGITS = new Uint8Array(20);

/** Adds to the key in argument 1 and replies with the sum. A missing key counts as 0, and an expiry is kept. */
function addToCounter(call: Call, by: Int64): void {
  let sum: Int64 | undefined = 0;
  let isNumber = true;
  const wrote = updateKey(call, 1, (current, next) => {
    requireStringType(current);
    const { bytes, valueStart, valueEnd } = current;
    const value = !current.live ? 0 : isPagedString(current) ? undefined : parseInt64(bytes, valueStart, valueEnd);
    isNumber = value !== undefined;
    sum = value === undefined ? undefined : addInt64(value, by);
    if (sum === undefined) return CONDITIONAL_WRITE_SKIP;
    next.value(DIGITS, 0, writeDecimal(sum), current.live ? current.expiresAtMs : 0);
    return CONDITIONAL_WRITE_APPLY;
  });
  if (!wrote) return call.reply.error(isNumber ? 'ERR increment or decrement would overflow' : NOT_AN_INTEGER);
  notifyKeyspaceEvent(call, 'incrby', 1);
  call.reply.int64(sum);
}

/** Writes the digits to the start of `DIGITS`, and returns their number. */
function writeDecimal(value: Int64): number {
  return typeof value === 'bigint' || value < 0 ? writeLatin1(DIGITS, 0, String(value)) : writeDigits(DIGITS, 0, value);
}

export const COUNTER_COMMANDS: readonly CommandTableRow[] = [
  counterRow('incr', 1),
  counterRow('decr', -1),
  counterRow('incrby', 1, 'increment'),
  counterRow('decrby', -1, 'decrement'),
  incrbyfloat,
];
