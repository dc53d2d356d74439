/** The command line of `npm run bench -- commands`. */
import { booleanFlag, defineCommand, flag, type OptionsOf, optionalFlag } from '../../cli/command-line.ts';
import { integer } from '../../cli/flag-parsers.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import {
  KVROCKS_FLAG,
  outputFlags,
  PROFILE_FLAG,
  quickFlag,
  REDIS_FLAGS,
  roundsFlag,
  secondsFlag,
  subsetFlag,
  TORC_FLAG,
} from '../shared-flags.ts';
import { SUITES } from './cases.ts';

export const COMMANDS_COMMAND = defineCommand({
  name: 'commands',
  summary: 'every data command, small and large, on one node, compared with Redis and Kvrocks',
  description:
    'Runs all cases in one standalone node and one redis-server at appendfsync always, and prints the worst ratio ' +
    'first. Small cases use 1000 keys with 8 elements or 100 bytes, from 50 connections. Large ones use one key ' +
    'with 10000 elements or 64 KiB, and calls of 1000 elements or of the whole key, from 8 connections.',
  flags: {
    suites: subsetFlag(
      '--suites <list>',
      'families of commands',
      SUITES.map(({ name }) => name),
    ),
    sizes: subsetFlag('--sizes <list>', 'sizes', ['small', 'large']),
    only: optionalFlag(
      '--only <pattern>',
      'regular expression that a call must match',
      (text) => new RegExp(text, 'i'),
    ),
    pipeline: flag('--pipeline <n>', 'pipeline depth', integer(1, 1000), '16'),
    rounds: roundsFlag(5),
    seconds: secondsFlag(0.2),
    quick: quickFlag({ rounds: 1, seconds: 0.1 }),
    withKvrocks: booleanFlag('--with-kvrocks', 'also run Kvrocks with syncs, for the commands that it has'),
    torc: TORC_FLAG,
    profile: PROFILE_FLAG,
    ...REDIS_FLAGS,
    kvrocks: KVROCKS_FLAG,
    ...outputFlags('commands'),
  },
  derive: (values) => ({ programs: redisPrograms(values) }),
});

export type CommandsBenchOptions = OptionsOf<typeof COMMANDS_COMMAND>;
