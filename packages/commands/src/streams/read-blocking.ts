/** The parts of a blocking declaration that XREAD and XREADGROUP share. */
import { STREAM } from '@torc/base/record/value-type';
import type { CommandArgValues } from '../args.ts';
import { sliceArgs } from '../blocking-specs/standard-forms.ts';
import type { BlockingSpec } from '../command.ts';
import type { Call } from '../call.ts';
import { parseReadOptions, type XreadOptions } from './read-options.ts';

/** As in Redis, a client that has waited without COUNT gets at most this many entries. */
const WOKEN_LIMIT = 1000;

export function streamReadBlockingSpec(hasGroup: boolean): BlockingSpec {
  return {
    type: STREAM,
    readsAllKeys: true,
    timeoutMs: (args) => parseReadOptions(args, hasGroup).timeoutMs,
    forKey(args, arg): CommandArgValues {
      const { firstKey, keyCount } = parseReadOptions(args, hasGroup);
      const id = arg + keyCount;
      return [...sliceArgs(args, 0, firstKey), ...sliceArgs(args, arg, arg + 1), ...sliceArgs(args, id, id + 1)];
    },
  };
}

/** The maximum number of entries that this run may return from each stream. */
export function maxEntriesPerStreamOf({ origin }: Call, { limit }: XreadOptions): number {
  return origin.isWoken && limit === Infinity ? WOKEN_LIMIT : limit;
}
