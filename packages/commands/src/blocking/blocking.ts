/** Declarations for the usual forms of blocking commands. */
import type { CollectionType } from '@torc/base/record/value-type';
import { type CommandArgs, int64At, type Words } from '../args.ts';
import type { Blocking } from '../command.ts';
import { timeoutAt } from './timeout.ts';

/** Returns the arguments from index `from` up to `to`, without copying their bytes. */
export function wordsOf({ bytes, starts, ends, count }: CommandArgs, from = 0, to: number = count): Uint8Array[] {
  return Array.from({ length: to - from }, (_, i) => bytes.subarray(starts[from + i], ends[from + i]));
}

/** Describes `NAME key ... timeout`. */
export function blocksOnKeys(type: CollectionType): Blocking {
  return {
    type,
    timeoutMs: (args) => timeoutAt(args, args.count - 1),
    forKey: (args, arg) => [...wordsOf(args, 0, 1), ...wordsOf(args, arg, arg + 1), ...wordsOf(args, args.count - 1)],
  };
}

/** Describes `NAME timeout numkeys key ... options`. */
export function blocksOnCountedKeys(type: CollectionType): Blocking {
  return {
    type,
    timeoutMs: (args) => timeoutAt(args, 1),
    forKey(args, arg): Words {
      const options = wordsOf(args, 3 + Number(int64At(args, 2)));
      return [...wordsOf(args, 0, 2), '1', ...wordsOf(args, arg, arg + 1), ...options];
    },
  };
}

/** Describes `NAME source destination ... timeout`. */
export function blocksOnSource(type: CollectionType): Blocking {
  return { type, timeoutMs: (args) => timeoutAt(args, args.count - 1), keys: () => [1] };
}
