/** The arguments of a command, represented as byte ranges, and functions that read them. */
import { latin1Text, printableText } from '@torc/base/bytes';
import { allocateSlabBytes } from '@torc/base/slab';
import type { RespDecoder } from '@torc/wire/resp/decoder';
import { type Int64, parseInt64 } from './values/int64.ts';

export type CommandArgs = Pick<RespDecoder, 'bytes' | 'starts' | 'ends' | 'count'>;

/** Arguments as separate values. Strings must be ASCII. */
export type CommandArgValues = readonly (string | Uint8Array)[];

export const SYNTAX_ERROR = 'ERR syntax error';
export const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
export const NOT_A_FLOAT = 'ERR value is not a valid float';

/** Maximum length of an argument quoted in a message. */
const SHOWN_BYTES = 128;

/** Copies the arguments, so that they remain valid after the current event-loop turn. */
export function copyArgs(args: CommandArgs): CommandArgs {
  const { bytes, starts, ends, count } = args;
  // The arguments of an inline command may be anywhere in the buffer, so copy the span that covers all of them.
  let low = bytes.length;
  let high = 0;
  for (let i = 0; i < count; i += 1) {
    low = Math.min(low, starts[i] as number);
    high = Math.max(high, ends[i] as number);
  }
  const copy = { bytes: bytes.slice(low, high), starts: new Int32Array(count), ends: new Int32Array(count), count };
  for (let i = 0; i < count; i += 1) {
    copy.starts[i] = (starts[i] as number) - low;
    copy.ends[i] = (ends[i] as number) - low;
  }
  return copy;
}

/** Builds command arguments from separate values. The offset arrays of `spare` are reused if they are long enough. */
export function argsFromValues(words: CommandArgValues, spare?: CommandArgs): CommandArgs {
  const count = words.length;
  const bytes = allocateSlabBytes(words.reduce((sum, { length }) => sum + length, 0));
  const fits = spare !== undefined && spare.starts.length >= count;
  const { starts, ends } = fits ? spare : { starts: new Int32Array(count), ends: new Int32Array(count) };
  let at = 0;
  for (let arg = 0; arg < count; arg += 1) {
    const word = words[arg] as string | Uint8Array;
    if (typeof word === 'string') for (let i = 0; i < word.length; i += 1) bytes[at + i] = word.charCodeAt(i);
    else bytes.set(word, at);
    starts[arg] = at;
    at += word.length;
    ends[arg] = at;
  }
  return { bytes, starts, ends, count };
}

export function argLength({ starts, ends }: CommandArgs, arg: number): number {
  return (ends[arg] as number) - (starts[arg] as number);
}

/** Decodes an argument as latin1: one character per byte. */
export function argText({ bytes, starts, ends }: CommandArgs, arg: number): string {
  return latin1Text(bytes, starts[arg], ends[arg]);
}

/** Like `argText`, for the arguments from `first` up to `end`. */
export function argTexts(args: CommandArgs, first: number, end: number = args.count): string[] {
  const texts = new Array<string>(end - first);
  for (let arg = first; arg < end; arg += 1) texts[arg - first] = argText(args, arg);
  return texts;
}

/** Formats an argument for display: non-ASCII bytes are escaped, and it is truncated to `maxBytes`. */
export function printableArg(
  { bytes, starts, ends }: CommandArgs,
  arg: number,
  maxBytes: number = SHOWN_BYTES,
): string {
  const start = starts[arg] as number;
  return printableText(bytes, start, Math.min(ends[arg] as number, start + maxBytes));
}

/** Compares an argument with a word, ignoring case. */
export function isKeywordArg({ bytes, starts, ends }: CommandArgs, arg: number, lowerCase: string): boolean {
  const start = starts[arg] as number;
  if ((ends[arg] as number) - start !== lowerCase.length) return false;
  for (let i = 0; i < lowerCase.length; i += 1) {
    if (((bytes[start + i] as number) | 0x20) !== (lowerCase.charCodeAt(i) | 0x20)) return false;
  }
  return true;
}

/** Whether any argument from index `first` on equals one of these words, ignoring case. */
export function hasKeywordArg(args: CommandArgs, first: number, ...words: readonly string[]): boolean {
  for (let arg = first; arg < args.count; arg += 1)
    if (words.some((word) => isKeywordArg(args, arg, word))) return true;
  return false;
}

/** Returns the index of an option's value, searching the name-value pairs that start at index `first`. */
export function optionValueIndex(args: CommandArgs, first: number, name: string): number | undefined {
  for (let arg = first; arg + 1 < args.count; arg += 2) if (isKeywordArg(args, arg, name)) return arg + 1;
  return undefined;
}

export function parseInt64Arg({ bytes, starts, ends }: CommandArgs, arg: number): Int64 | undefined {
  return parseInt64(bytes, starts[arg] as number, ends[arg] as number);
}

/**
 * Parses the arguments at `indexes` as numbers, for the ACL check. Invalid ones are skipped: the command rejects them
 * later.
 */
export function parseNumberArgs(args: CommandArgs, ...indexes: readonly number[]): number[] {
  const present = indexes.filter((arg) => arg < args.count);
  return present.map((arg) => Number(parseInt64Arg(args, arg))).filter((value) => !Number.isNaN(value));
}
