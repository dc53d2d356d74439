/** Parses counts, indexes and times in arguments. An invalid argument aborts the command. */
import { type CommandArgs, NOT_AN_INTEGER, parseInt64Arg } from '../args.ts';
import type { Call } from '../call.ts';
import { abortCommand } from '../errors.ts';
import { clampToSafeInteger } from './int64.ts';

/**
 * Returns the nearest safe integer. It has the same effect as a count or a time, and lies beyond every list if the
 * argument does.
 */
export function parseSafeIntegerArg(args: CommandArgs, arg: number, error: string = NOT_AN_INTEGER): number {
  return clampToSafeInteger(parseInt64Arg(args, arg) ?? abortCommand(error));
}

/** Like `parseSafeIntegerArg`, but aborts with `error` unless the argument is an integer of at least `minimum`. */
export function parseCountArg({ args }: Call, arg: number, minimum: number, error: string): number {
  const value = parseSafeIntegerArg(args, arg, error);
  return value < minimum ? abortCommand(error) : value;
}
