/** The arguments of one command as ranges of bytes, and ways to read them. */
import { latin1Text, printableText } from '@torc/base/bytes';
import { cutBytes } from '@torc/base/slab';
import type { RespDecoder } from '@torc/wire/resp/decoder';
import { type Int64, parseInt64 } from './values/int64.ts';

export type CommandArgs = Pick<RespDecoder, 'bytes' | 'starts' | 'ends' | 'count'>;

/** Strings are ASCII. */
export type Words = readonly (string | Uint8Array)[];

export const SYNTAX_ERROR = 'ERR syntax error';
export const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';

/** A message shows this much of an argument. */
const SHOWN_BYTES = 128;

/** A copy that outlives the turn. */
export function copyArgs(args: CommandArgs): CommandArgs {
  const { bytes, starts, ends, count } = args;
  // An inline command may have its words anywhere: the copy reaches from the lowest byte to the highest.
  let low = bytes.length;
  let high = 0;
  for (let i = 0; i < count; i += 1) {
    low = Math.min(low, starts[i] as number);
    high = Math.max(high, ends[i] as number);
  }
  return {
    bytes: bytes.slice(low, high),
    starts: starts.slice(0, count).map((at) => at - low),
    ends: ends.slice(0, count).map((at) => at - low),
    count,
  };
}

/** Builds arguments. The arrays of `spare` are reused if they are long enough. */
export function argsFrom(words: Words, spare?: CommandArgs): CommandArgs {
  const count = words.length;
  const bytes = cutBytes(words.reduce((sum, { length }) => sum + length, 0));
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

/** An argument with one character for each byte. */
export function argText({ bytes, starts, ends }: CommandArgs, arg: number): string {
  return latin1Text(bytes, starts[arg], ends[arg]);
}

/** An argument for a message or a name: ASCII with other bytes escaped, truncated to `maxBytes`. */
export function shownArg({ bytes, starts, ends }: CommandArgs, arg: number, maxBytes: number = SHOWN_BYTES): string {
  const start = starts[arg] as number;
  return printableText(bytes, start, Math.min(ends[arg] as number, start + maxBytes));
}

/** Compares an argument with a word, ignoring case. */
export function isWord({ bytes, starts, ends }: CommandArgs, arg: number, lowerCase: string): boolean {
  const start = starts[arg] as number;
  if ((ends[arg] as number) - start !== lowerCase.length) return false;
  for (let i = 0; i < lowerCase.length; i += 1) {
    if (((bytes[start + i] as number) | 0x20) !== (lowerCase.charCodeAt(i) | 0x20)) return false;
  }
  return true;
}

/** Whether an argument from `first` on is one of these words. */
export function hasWord(args: CommandArgs, first: number, ...words: readonly string[]): boolean {
  for (let arg = first; arg < args.count; arg += 1) if (words.some((word) => isWord(args, arg, word))) return true;
  return false;
}

/** The argument with the value of an option, among pairs of name and value that begin at `first`. */
export function optionAt(args: CommandArgs, first: number, name: string): number | undefined {
  for (let arg = first; arg + 1 < args.count; arg += 2) if (isWord(args, arg, name)) return arg + 1;
  return undefined;
}

export function int64At({ bytes, starts, ends }: CommandArgs, arg: number): Int64 | undefined {
  return parseInt64(bytes, starts[arg] as number, ends[arg] as number);
}

/** The numbers in these arguments, for the access check. The command itself rejects an argument that is none. */
export function numbersAt(args: CommandArgs, ...indexes: readonly number[]): number[] {
  return indexes.map((arg) => Number(int64At(args, arg))).filter((value) => !Number.isNaN(value));
}
