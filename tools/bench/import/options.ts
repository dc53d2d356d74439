/** The command line of `npm run bench -- import`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { integer } from '../../cli/flag-parsers.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import {
  outputFlags,
  PROFILE_FLAG,
  quickFlag,
  REDIS_FLAGS,
  roundsFlag,
  valueBytesFlag,
  SHARDED_FLAG,
} from '../shared-flags.ts';

export const IMPORT_COMMAND = defineCommand({
  name: 'import',
  summary: 'torc import into a ring, compared with redis-cli --pipe',
  description:
    'Measures the speed and peak memory of torc import, which loads an RDB file of incompressible strings into a ' +
    'ring of three. It is compared with redis-cli --pipe, which loads the same keys into redis-server with two ' +
    'replicas and appendfsync always, and does not wait for the replicas. Each round starts empty servers. Redis ' +
    "needs about four times the data's size in memory.",
  flags: {
    megabytes: flag('--megabytes <n>', 'total size of the keys and values', integer(1, 100_000), '1000'),
    valueBytes: valueBytesFlag(1, 1_000_000),
    rounds: roundsFlag(3),
    quick: quickFlag({ rounds: 1, megabytes: 10 }),
    profileFolder: PROFILE_FLAG,
    ...REDIS_FLAGS,
    sharded: SHARDED_FLAG,
    ...outputFlags('import'),
  },
  derive: (values) => ({ programs: redisPrograms(values) }),
});

export type ImportBenchOptions = OptionsOf<typeof IMPORT_COMMAND>;
