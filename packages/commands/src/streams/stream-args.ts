/** Parses the IDs and integers of stream commands. An invalid argument aborts the command. */
import {
  type NumberOrBigInt64,
  narrowBigIntToNumberIfSafe,
  MAX_ID,
  MAX_U64,
  StreamId,
  ZERO_ID,
} from '@torc/collections/types/stream-id';
import { argText, type CommandArgs, parseInt64Arg, NOT_AN_INTEGER } from '../args.ts';
import { abortCommand } from '../errors.ts';

const INVALID_ID = 'ERR Invalid stream ID specified as stream command argument';

const MAX_ID_CHARS = 127;
/** A number with this many digits is a safe integer. */
const SAFE_DIGITS = 15;
const DASH = 0x2d;
const ZERO = 0x30;

/** Whether an argument consists of this one character. */
export function argEqualsChar({ bytes, starts, ends }: CommandArgs, arg: number, symbol: string): boolean {
  const start = starts[arg] as number;
  return ends[arg] === start + 1 && bytes[start] === symbol.charCodeAt(0);
}

export function parseLongArg(args: CommandArgs, arg: number, error: string = NOT_AN_INTEGER): NumberOrBigInt64 {
  const value = parseInt64Arg(args, arg) ?? abortCommand(error);
  return typeof value === 'number' ? value : narrowBigIntToNumberIfSafe(value);
}

/** Parses `ms` or `ms-sequence`, after the argument's first `skipBytes`. */
export function parseId(
  args: CommandArgs,
  arg: number,
  defaultSequence: NumberOrBigInt64 = 0,
  skipBytes = 0,
): StreamId | undefined {
  const { bytes } = args;
  const start = (args.starts[arg] as number) + skipBytes;
  const end = args.ends[arg] as number;
  if (end - start > MAX_ID_CHARS) return undefined;
  let dash = start;
  while (dash < end && bytes[dash] !== DASH) dash += 1;
  const ms = parsePart(args, arg, start, dash);
  const sequence = dash === end ? defaultSequence : parsePart(args, arg, dash + 1, end);
  return ms === undefined || sequence === undefined ? undefined : new StreamId(ms, sequence);
}

export function parseIdArg(args: CommandArgs, arg: number): StreamId {
  return parseId(args, arg) ?? abortCommand(INVALID_ID);
}

/** Returns the milliseconds of an argument of the form `ms-*`, or `undefined` for any other. */
export function parseIdWithWildcardSequence(args: CommandArgs, arg: number): NumberOrBigInt64 | undefined {
  const start = args.starts[arg] as number;
  const dash = (args.ends[arg] as number) - 2;
  const isOpen = dash > start && dash + 2 - start <= MAX_ID_CHARS && args.bytes[dash + 1] === 0x2a;
  return isOpen && args.bytes.indexOf(DASH, start) === dash ? parsePart(args, arg, start, dash) : undefined;
}

/** Like `parseIdArg`, and accepts `-` and `+` for the smallest and the greatest ID. */
export function parseIdOrMinMaxArg(args: CommandArgs, arg: number, defaultSequence: NumberOrBigInt64 = 0): StreamId {
  if (argEqualsChar(args, arg, '-')) return ZERO_ID;
  return argEqualsChar(args, arg, '+') ? MAX_ID : (parseId(args, arg, defaultSequence) ?? abortCommand(INVALID_ID));
}

/** Returns the first ID of an interval. A leading `(` excludes the given ID. */
export function parseStartIdArg(args: CommandArgs, arg: number): StreamId {
  if (!isExclusive(args, arg)) return parseIdOrMinMaxArg(args, arg);
  return (
    (parseId(args, arg, 0, 1) ?? abortCommand(INVALID_ID)).next() ??
    abortCommand('ERR invalid start ID for the interval')
  );
}

/** Returns the last ID of an interval. */
export function parseEndIdArg(args: CommandArgs, arg: number): StreamId {
  if (!isExclusive(args, arg)) return parseIdOrMinMaxArg(args, arg, MAX_U64);
  const excluded = parseId(args, arg, MAX_U64, 1) ?? abortCommand(INVALID_ID);
  return excluded.previous() ?? abortCommand('ERR invalid end ID for the interval');
}

function isExclusive({ bytes, starts, ends }: CommandArgs, arg: number): boolean {
  const start = starts[arg] as number;
  return (ends[arg] as number) > start && bytes[start] === 0x28;
}

/** Parses the bytes from `start` to `end`, which lie in argument `arg`, as an unsigned 64-bit integer. */
function parsePart(args: CommandArgs, arg: number, start: number, end: number): NumberOrBigInt64 | undefined {
  let value = 0;
  let at = start;
  for (; at < end; at += 1) {
    const digit = (args.bytes[at] as number) - ZERO;
    if (digit < 0 || digit > 9) break;
    value = value * 10 + digit;
  }
  if (at === end && end > start && end - start <= SAFE_DIGITS) return value;
  const offset = args.starts[arg] as number;
  return parseUnusualPart(argText(args, arg).slice(start - offset, end - offset));
}

/** Accepts long numbers, and like Redis also leading white space and a plus. */
function parseUnusualPart(text: string): NumberOrBigInt64 | undefined {
  const digits = /^[ \t-\r]*(?:\+|-(?=0+$))?(\d+)$/.exec(text)?.[1];
  return digits === undefined || BigInt(digits) > MAX_U64 ? undefined : narrowBigIntToNumberIfSafe(BigInt(digits));
}
