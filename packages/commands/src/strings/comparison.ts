/**
 * The conditions that compare a key's value with an argument: IFEQ and IFNE compare the value itself, and IFDEQ and
 * IFDNE compare its digest. In a database with siblings they see the newest version, as GET does.
 */
import { equalBytes } from '@torc/base/bytes';
import { xxh3 } from '@torc/base/xxh3';
import type { KeyReadResultView } from '@torc/node/store/views';
import { argLength, argText, type CommandArgs, isKeywordArg } from '../args.ts';
import type { Call } from '../call.ts';
import { requireStringType } from '../key-access.ts';
import { loadWholeString, stringLengthOf } from '../values/paged-string-reads.ts';

export type ValueComparisonOption = 'ifeq' | 'ifne' | 'ifdeq' | 'ifdne';

const DIGEST_CHARS = 16;

export const BAD_DIGEST: string = `ERR must be exactly ${DIGEST_CHARS} hexadecimal characters`;

export function parseValueComparisonArg(args: CommandArgs, arg: number): ValueComparisonOption | undefined {
  if (isKeywordArg(args, arg, 'ifeq')) return 'ifeq';
  if (isKeywordArg(args, arg, 'ifne')) return 'ifne';
  if (isKeywordArg(args, arg, 'ifdeq')) return 'ifdeq';
  return isKeywordArg(args, arg, 'ifdne') ? 'ifdne' : undefined;
}

/** Whether the arguments from index `first` on contain a comparison that is followed by an operand. */
export function hasValueComparisonOption(args: CommandArgs, first: number): boolean {
  for (let arg = first; arg + 1 < args.count; arg += 1)
    if (parseValueComparisonArg(args, arg) !== undefined) return true;
  return false;
}

/**
 * Whether the comparison needs a digest, and its operand has the wrong length for one. Redis checks only the length,
 * and reports `BAD_DIGEST` only if the key exists.
 */
export function hasWrongDigestLength(
  comparison: ValueComparisonOption,
  { starts, ends }: CommandArgs,
  operandArg: number,
): boolean {
  return usesDigest(comparison) && (ends[operandArg] as number) - (starts[operandArg] as number) !== DIGEST_CHARS;
}

/**
 * Whether the key in argument 1, which was just read into `call.view`, satisfies the comparison. A missing key differs
 * from every operand.
 */
export function passesValueComparison(call: Call, comparison: ValueComparisonOption, operandArg: number): boolean {
  const { args, view } = call;
  requireStringType(view);
  const mayBeEqual = view.live && (usesDigest(comparison) || stringLengthOf(view) === argLength(args, operandArg));
  if (mayBeEqual) loadWholeString(call, 1);
  const isEqual = mayBeEqual && (usesDigest(comparison) ? hasDigest : hasValue)(view, args, operandArg);
  return isEqual === (comparison === 'ifeq' || comparison === 'ifdeq');
}

/** Returns the digest of a live value: its XXH3 hash in lower-case hexadecimal. */
export function valueDigestOf({
  bytes,
  valueStart,
  valueEnd,
}: Pick<KeyReadResultView, 'bytes' | 'valueStart' | 'valueEnd'>): string {
  return xxh3(bytes, valueStart, valueEnd).toString(16).padStart(DIGEST_CHARS, '0');
}

function usesDigest(comparison: ValueComparisonOption): boolean {
  return comparison === 'ifdeq' || comparison === 'ifdne';
}

function hasValue(current: KeyReadResultView, { bytes, starts, ends }: CommandArgs, arg: number): boolean {
  const { valueStart, valueEnd } = current;
  return equalBytes(current.bytes, valueStart, valueEnd, bytes, starts[arg] as number, ends[arg] as number);
}

function hasDigest(current: KeyReadResultView, args: CommandArgs, arg: number): boolean {
  return valueDigestOf(current) === argText(args, arg).toLowerCase();
}
