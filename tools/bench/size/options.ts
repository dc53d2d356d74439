/** The command line of `npm run bench -- size`. */
import { booleanFlag, defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { anyText, integer, subsetOf } from '../../cli/flag-parsers.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import { TORC_FLAG, KVROCKS_FLAG, outputFlags, quickFlag, secondsFlag } from '../shared-flags.ts';

export const SIZE_COMMAND = defineCommand({
  name: 'size',
  summary: 'inserts into one node with far more data than memory, then a crash and cold reads',
  description:
    'Loads new keys with half-random values into a standalone node, and reports each tenth of the load. Then it ' +
    'kills the node, evicts its files from the page cache, restarts it, and measures the load of the latency ' +
    'benchmark for the first second. It checks the data, evicts the files again, and measures for --seconds. ' +
    'Needs Linux, and 1.5 times the size of the data in free disk space. ' +
    'Kvrocks runs with its defaults: it does not sync, and --memory does not apply.',
  flags: {
    servers: flag('--servers <list>', 'torc, kvrocks-nosync or both', subsetOf(['torc', 'kvrocks-nosync']), 'torc'),
    keys: flag('--keys <n>', 'number of keys', integer(1000, 2_000_000_000), '100000000'),
    valueBytes: flag('--value-bytes <n>', 'size of one value', integer(16, 1024 * 1024), '300'),
    memory: flag('--memory <size>', "the node's --memory", anyText, '1gb'),
    backlog: booleanFlag('--backlog', "instead of loading the keys, write Torc's tables directly, as 65 sorted runs"),
    seconds: secondsFlag(10),
    quick: quickFlag({ keys: 500_000, seconds: 1 }),
    torcMain: TORC_FLAG,
    kvrocks: KVROCKS_FLAG,
    ...outputFlags('size'),
  },
  derive: (values) => ({ programs: redisPrograms(values) }),
});

export type SizeOptions = OptionsOf<typeof SIZE_COMMAND>;
