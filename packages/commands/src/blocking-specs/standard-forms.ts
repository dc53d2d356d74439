/** Declarations for the usual forms of blocking commands. */
import type { CollectionType } from '@torc/base/record/value-type';
import { type CommandArgs, parseInt64Arg, type CommandArgValues } from '../args.ts';
import type { BlockingSpec } from '../command.ts';
import { parseTimeoutArg } from './timeout.ts';

/** Returns the arguments from index `from` up to `to`, without copying their bytes. */
export function sliceArgs({ bytes, starts, ends, count }: CommandArgs, from = 0, to: number = count): Uint8Array[] {
  return Array.from({ length: to - from }, (_, i) => bytes.subarray(starts[from + i], ends[from + i]));
}

/** Describes `NAME key ... timeout`. */
export function keyListBlockingSpec(type: CollectionType): BlockingSpec {
  return {
    type,
    timeoutMs: (args) => parseTimeoutArg(args, args.count - 1),
    forKey: (args, arg) => [
      ...sliceArgs(args, 0, 1),
      ...sliceArgs(args, arg, arg + 1),
      ...sliceArgs(args, args.count - 1),
    ],
  };
}

/** Describes `NAME timeout numkeys key ... options`. */
export function numKeysBlockingSpec(type: CollectionType): BlockingSpec {
  return {
    type,
    timeoutMs: (args) => parseTimeoutArg(args, 1),
    forKey(args, arg): CommandArgValues {
      const options = sliceArgs(args, 3 + Number(parseInt64Arg(args, 2)));
      return [...sliceArgs(args, 0, 2), '1', ...sliceArgs(args, arg, arg + 1), ...options];
    },
  };
}

/** Describes `NAME source destination ... timeout`. */
export function blockingSpecOnSourceKey(type: CollectionType): BlockingSpec {
  return { type, timeoutMs: (args) => parseTimeoutArg(args, args.count - 1), keys: () => [1] };
}
