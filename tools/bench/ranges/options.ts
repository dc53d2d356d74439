/** The command line of `npm run bench -- ranges`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { integer } from '../../cli/flag-parsers.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import { KVROCKS_FLAG, outputFlags, quickFlag, secondsFlag, subsetFlag, TORC_FLAG } from '../shared-flags.ts';

export const RANGE_STORES = ['torc', 'torc-unindexed', 'torc-sharded', 'kvrocks', 'etcd', 'embedded'] as const;

export const RANGES_COMMAND = defineCommand({
  name: 'ranges',
  summary: 'keys listed by prefix, beside Kvrocks, etcd and Deno KV, and the cost of the key index for a load',
  description:
    'Loads new keys into each store, and has one client list random prefixes of 10 and 1,000 keys. The standalone ' +
    'node is measured after a tenth of its load too, and also loads without an index. The sharded ring and Kvrocks ' +
    'get a tenth of the keys. Three etcd nodes and the embedded stores get a hundredth. Kvrocks uses SCAN MATCH. The ' +
    'embedded stores also fetch and decode the values. etcd and deno must be on the PATH.',
  flags: {
    stores: subsetFlag('--stores <list>', 'stores to measure', RANGE_STORES),
    keys: flag('--keys <n>', 'number of keys', integer(100_000, 2_000_000_000), '10000000'),
    valueBytes: flag('--value-bytes <n>', 'size of one value', integer(16, 10_000), '100'),
    seconds: secondsFlag(3),
    quick: quickFlag({ keys: 100_000, seconds: 0.2 }),
    torcMain: TORC_FLAG,
    kvrocks: KVROCKS_FLAG,
    ...outputFlags('ranges'),
  },
  derive: (values) => ({ programs: redisPrograms(values) }),
});

export type RangesOptions = OptionsOf<typeof RANGES_COMMAND>;
