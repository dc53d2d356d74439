/**
 * Parses and prints scores as Redis 7.0 does, with C's `strtod` and `%.17g`. Short numbers take a path without strings.
 */
import { formatNumber } from '@torc/lua/numbers/format';
import { parseNumberPrefix } from '@torc/lua/numbers/parse';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { argText, type CommandArgs, parseInt64Arg, NOT_A_FLOAT } from '../args.ts';
import type { Call } from '../call.ts';
import { abortCommand } from '../errors.ts';

/** One end of a range of scores. */
export interface ScoreBound {
  readonly score: number;
  readonly isExclusive: boolean;
}

const MINUS = 0x2d;
const POINT = 0x2e;

const ZERO_TEXT = /^[+-]?(?:[0.]+(?:e|$)|0x[0.]+(?:p|$))/i;
const INFINITE_TEXT = /^[+-]?i/i;

/** Aborts the command with `error` unless the argument is a valid score. */
export function parseNumberArg({ args }: Call, arg: number, error: string = NOT_A_FLOAT): number {
  return parseFloatArg(args, arg) ?? abortCommand(error);
}

/** Returns `undefined` for NaN, for surrounding spaces, and for a number that overflows or underflows to zero. */
function parseFloatArg(args: CommandArgs, arg: number): number | undefined {
  const short = shortDecimalAt(args, arg);
  if (short !== undefined) return short;
  const text = argText(args, arg);
  const value = parseRest(text, 0);
  if (value === 0) return ZERO_TEXT.test(text) ? value : undefined;
  return Number.isFinite(value) || INFINITE_TEXT.test(text) ? value : undefined;
}

/** Redis is more lenient here: it accepts leading spaces and overflows, and reads an empty bound as 0. */
export function parseScoreBoundArg(args: CommandArgs, arg: number): ScoreBound | undefined {
  const integer = parseInt64Arg(args, arg);
  if (integer !== undefined) return { score: Number(integer), isExclusive: false };
  const text = argText(args, arg);
  const isExclusive = text.startsWith('(');
  const number = isExclusive ? text.slice(1) : text;
  const score = number === '' ? 0 : parseRest(number, Math.max(0, number.search(/[^\t-\r ]/)));
  return score === undefined ? undefined : { score, isExclusive };
}

/**
 * Parses up to 15 digits with an optional point. The digits and the power of ten are then exact, so their quotient is
 * rounded as `strtod` would round it.
 */
function shortDecimalAt({ bytes, starts, ends }: CommandArgs, arg: number): number | undefined {
  const end = ends[arg] as number;
  let at = starts[arg] as number;
  const sign = bytes[at] === MINUS ? -1 : 1;
  if (sign < 0) at += 1;
  if (at >= end || end - at > 15 || bytes[at] === POINT) return undefined;
  let digits = 0;
  let divisor = 0;
  for (; at < end; at += 1) {
    const digit = (bytes[at] as number) - 0x30;
    if (digit >= 0 && digit <= 9) {
      digits = digits * 10 + digit;
      divisor *= 10;
    } else if (bytes[at] === POINT && divisor === 0) divisor = 1;
    else return undefined;
  }
  return sign * (divisor === 0 ? digits : digits / divisor);
}

function parseRest(text: string, start: number): number | undefined {
  const parsed = parseNumberPrefix(text, start);
  return parsed === undefined || parsed.end < text.length || Number.isNaN(parsed.value) ? undefined : parsed.value;
}

export function scoreText(score: number): string {
  return formatNumber(score, 17);
}

export function replyScore(reply: ReplyBuffer, score: number | undefined): void {
  if (score === undefined) reply.null();
  else if (Number.isSafeInteger(score) && !Object.is(score, -0)) reply.wholeDouble(score);
  else reply.double(scoreText(score));
}
