/** Parses the arguments that several list commands share. An invalid argument aborts the command. */
import type { ListEnd } from '@torc/collections/types/list';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { CommandAborted } from '../errors.ts';
import { clampToSafeInteger } from '../values/int64.ts';

/** The number of elements that a long command visits between two yields. */
export const ELEMENTS_PER_YIELD = 64;

/** Returns the nearest safe integer, which lies beyond every list if the argument does. */
export function parseIntegerArg(call: Call, arg: number): number {
  const value = call.int64(arg);
  if (value === undefined) throw new CommandAborted(NOT_AN_INTEGER);
  return clampToSafeInteger(value);
}

/** Like `parseIntegerArg`, but aborts with `error` unless the argument is an integer of at least `minimum`. */
export function parseCountArg(call: Call, arg: number, minimum: number, error: string): number {
  const value = call.int64(arg);
  if (value === undefined || value < minimum) throw new CommandAborted(error);
  return clampToSafeInteger(value);
}

export function parseListEndArg(call: Call, arg: number): ListEnd {
  if (call.isWord(arg, 'left')) return 'left';
  if (call.isWord(arg, 'right')) return 'right';
  throw new CommandAborted(SYNTAX_ERROR);
}
