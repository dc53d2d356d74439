/**
 * Declares how a command blocks (`docs/internals/blocking.md`).
 *
 * The command's `run` never waits. It validates all arguments, and takes what is there. If there is nothing, it replies
 * with a null, which is also the whole behaviour inside MULTI and scripts. Elsewhere a null makes the client wait, and
 * `run` is called again whenever a key may be ready.
 */
import type { CollectionType } from '@torc/base/record/value-type';
import { type CommandArgs, int64At, type Words } from '../args.ts';
import type { Call } from '../call.ts';
import { timeoutAt } from './timeout.ts';

export interface Blocking {
  readonly type: CollectionType;
  /**
   * Returns the timeout in ms, 0 for none, or `undefined` if this call does not block. For invalid arguments it may
   * return anything or throw `CommandAborted`, because `run` reports them.
   */
  timeoutMs(args: CommandArgs): number | undefined;
  /** Returns the indexes of the keys to wait for. Default: all keys. */
  keys?(args: CommandArgs): readonly number[];
  /**
   * Returns the same call for only the key in argument `arg`. With this function, the keys of a blocking call may be in
   * different slots.
   */
  forKey?(args: CommandArgs, arg: number): Words;
  /** Whether the reply is an array or map with an item for each ready key, instead of a pop from the first one. */
  readonly readsAllKeys?: boolean;
  /**
   * Returns whether `run` would now reply with something other than a null because of the key in argument `arg`. It
   * must not write or reply. An exception counts as true. All clients for which it is true are woken. Default: one
   * client is woken for each entry in the collection's first tree.
   */
  isReady?(call: Call, arg: number): boolean;
  /**
   * Returns arguments to use from now on, or `undefined` to keep them. It is called once, at the keys' leader, in the
   * turn in which `run` first found nothing. It must not write or reply. XREAD replaces `$` with the last ID.
   */
  resolve?(call: Call): Words | undefined;
}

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
