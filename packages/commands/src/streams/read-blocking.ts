/** The parts of a blocking declaration that XREAD and XREADGROUP share. */
import { STREAM } from '@torc/base/record/value-type';
import type { Words } from '../args.ts';
import { wordsOf } from '../blocking/blocking.ts';
import type { Blocking } from '../command.ts';
import type { Call } from '../call.ts';
import { parseReadOptions, type ReadOptions } from './read-options.ts';

/** As in Redis, a client that has waited without COUNT gets at most this many entries. */
const WOKEN_LIMIT = 1000;

export function blocksOnStreams(hasGroup: boolean): Blocking {
  return {
    type: STREAM,
    readsAllKeys: true,
    timeoutMs: (args) => parseReadOptions(args, hasGroup).timeoutMs,
    forKey(args, arg): Words {
      const { firstKey, keyCount } = parseReadOptions(args, hasGroup);
      const id = arg + keyCount;
      return [...wordsOf(args, 0, firstKey), ...wordsOf(args, arg, arg + 1), ...wordsOf(args, id, id + 1)];
    },
  };
}

/** The maximum number of entries that this run may return from each stream. */
export function limitOf({ isWoken }: Call, { limit }: ReadOptions): number {
  return isWoken && limit === Infinity ? WOKEN_LIMIT : limit;
}
