/** The command line of `npm run bench -- resp`. */
import { defineCommand, flag, helpList, type OptionsOf } from '../../command-line.ts';
import { integer, listOf, subsetOf } from '../../flag-parsers.ts';
import { redisPrograms } from '../redis-programs.ts';
import {
  KVROCKS_FLAG,
  outputFlags,
  pipelinesFlag,
  quickFlag,
  REDIS_FLAGS,
  roundsFlag,
  secondsFlag,
  subsetFlag,
  TORC_FLAG,
} from '../shared-flags.ts';
import { contenderDescriptions, contenderNames } from './contenders.ts';
import { commandNames } from './rounds.ts';

export const RESP_COMMAND = defineCommand({
  name: 'resp',
  summary: 'one node over RESP, compared with Redis, Valkey, Kvrocks and the floor of the runtime',
  description:
    'Compares one Torc node with Redis, Valkey, Kvrocks and the floor of the runtime, in alternating rounds. ' +
    'redis-benchmark sends SET and GET on 100000 random keys from 50 connections. A server that is not installed ' +
    'is skipped, with a hint on how to install it.',
  flags: {
    rounds: roundsFlag(5),
    seconds: secondsFlag(2.5),
    quick: quickFlag({ rounds: 2, seconds: 0.6 }),
    sizes: flag('--sizes <list>', 'value sizes in bytes, each in its own run', listOf(integer(1, 1024 * 1024)), '100'),
    pipelines: pipelinesFlag('1,16,100', 10_000),
    commands: flag('--commands <list>', 'commands', (text) => subsetOf(commandNames)(text.toUpperCase()), 'SET,GET'),
    servers: subsetFlag('--servers <list>', 'servers', contenderNames),
    torcMain: TORC_FLAG,
    ...REDIS_FLAGS,
    kvrocks: KVROCKS_FLAG,
    ...outputFlags('resp'),
  },
  derive: (values) => ({ programs: redisPrograms(values) }),
  footer: helpList('Servers', contenderNames, (name) => contenderDescriptions[name]),
});

export type RespOptions = OptionsOf<typeof RESP_COMMAND>;
