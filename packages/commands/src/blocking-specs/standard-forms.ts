/** Declarations for the usual forms of blocking commands. */
import type { CollectionType } from '@torc/base/record/value-type';
import { type CommandArgs, int64At, type CommandWords } from '../args.ts';
import type { BlockingSpec } from '../command.ts';
import { timeoutAt } from './timeout.ts';

/** Returns the arguments from index `from` up to `to`, without copying their bytes. */
export function sliceArgs({ bytes, starts, ends, count }: CommandArgs, from = 0, to: number = count): Uint8Array[] {
  return Array.from({ length: to - from }, (_, i) => bytes.subarray(starts[from + i], ends[from + i]));
}

/** Describes `NAME key ... timeout`. */
export function blocksOnKeys(type: CollectionType): BlockingSpec {
  return {
    type,
    timeoutMs: (args) => timeoutAt(args, args.count - 1),
    forKey: (args, arg) => [
      ...sliceArgs(args, 0, 1),
      ...sliceArgs(args, arg, arg + 1),
      ...sliceArgs(args, args.count - 1),
    ],
  };
}

/** Describes `NAME timeout numkeys key ... options`. */
export function blocksOnNumKeys(type: CollectionType): BlockingSpec {
  return {
    type,
    timeoutMs: (args) => timeoutAt(args, 1),
    forKey(args, arg): CommandWords {
      const options = sliceArgs(args, 3 + Number(int64At(args, 2)));
      return [...sliceArgs(args, 0, 2), '1', ...sliceArgs(args, arg, arg + 1), ...options];
    },
  };
}

/** Describes `NAME source destination ... timeout`. */
export function blocksOnSource(type: CollectionType): BlockingSpec {
  return { type, timeoutMs: (args) => timeoutAt(args, args.count - 1), keys: () => [1] };
}
