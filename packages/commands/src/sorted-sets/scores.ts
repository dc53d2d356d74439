/** Parses and prints scores as Redis 7.0 does, with C's `strtod` and `%.17g`. Integers take a path without strings. */
import { formatNumber } from '@torc/lua/numbers/format';
import { parseNumberPrefix } from '@torc/lua/numbers/parse';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { argText, type CommandArgs, int64At } from '../args.ts';

export const NOT_A_FLOAT = 'ERR value is not a valid float';

/** One end of a range of scores. */
export interface ScoreBound {
  readonly score: number;
  readonly isExclusive: boolean;
}

const ZERO_TEXT = /^[+-]?(?:[0.]+(?:e|$)|0x[0.]+(?:p|$))/i;
const INFINITE_TEXT = /^[+-]?i/i;

/** Returns `undefined` for NaN, for surrounding spaces, and for a number that overflows or underflows to zero. */
export function floatAt(args: CommandArgs, arg: number): number | undefined {
  const integer = int64At(args, arg);
  if (integer !== undefined) return Number(integer);
  const text = argText(args, arg);
  const value = parseRest(text, 0);
  if (value === 0) return ZERO_TEXT.test(text) ? value : undefined;
  return Number.isFinite(value) || INFINITE_TEXT.test(text) ? value : undefined;
}

/** Redis is more lenient here: it accepts leading spaces and overflows, and reads an empty bound as 0. */
export function scoreBoundAt(args: CommandArgs, arg: number): ScoreBound | undefined {
  const integer = int64At(args, arg);
  if (integer !== undefined) return { score: Number(integer), isExclusive: false };
  const text = argText(args, arg);
  const isExclusive = text.startsWith('(');
  const number = isExclusive ? text.slice(1) : text;
  const score = number === '' ? 0 : parseRest(number, Math.max(0, number.search(/[^\t-\r ]/)));
  return score === undefined ? undefined : { score, isExclusive };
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
