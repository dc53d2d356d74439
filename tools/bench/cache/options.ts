/** The command line of `npm run bench -- cache`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { integer } from '../../cli/flag-parsers.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import { outputFlags, REDIS_FLAGS } from '../shared-flags.ts';

export const CACHE_COMMAND = defineCommand({
  name: 'cache',
  summary: "the hit rate of a cache, compared with Redis's allkeys-lru",
  description:
    'Reads keys with a Zipfian distribution (0.99) from a standalone node, and writes each key that is missing. In ' +
    'the second row, a fifth of the reads are scans of keys that are never read again. Redis runs first, with ' +
    'allkeys-lru, and Torc then gets the budget for as many keys as Redis has held. An exact LRU list is simulated too.',
  flags: {
    keys: flag('--keys <n>', 'keys that the trace draws from', integer(10_000, 100_000_000), '1000000'),
    cached: flag('--cached <n>', 'approximate number of keys in the caches', integer(1000, 10_000_000), '50000'),
    reads: flag('--reads <n>', 'reads, of which the first third is not counted', integer(30_000, 1e9), '1200000'),
    ...REDIS_FLAGS,
    ...outputFlags('cache'),
  },
  derive: (values) => ({ programs: redisPrograms(values) }),
});

export type CacheBenchOptions = OptionsOf<typeof CACHE_COMMAND>;
