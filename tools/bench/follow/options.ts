/** The command line of `npm run bench -- follow`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { decimal, integer, listOf } from '../../cli/flag-parsers.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import {
  outputFlags,
  PROFILE_FLAG,
  quickFlag,
  roundsFlag,
  secondsFlag,
  subsetFlag,
  TORC_FLAG,
} from '../shared-flags.ts';

const MAX_SECONDS = 600;

export const FOLLOW_COMMAND = defineCommand({
  name: 'follow',
  summary: 'the cost of a continuous backup, the age of its newest point, and the time to restore one',
  description:
    'Sends SETs of 100 bytes to random keys at a fixed rate, in turns to a store with torc backup follow and ' +
    'to one without. The other store is suspended meanwhile. The point with the most predecessors since a backup ' +
    'is then restored into a standalone node, and so is that backup alone. Needs Linux.',
  flags: {
    servers: subsetFlag('--servers <list>', 'servers', ['torc-standalone', 'torc', 'torc-sharded']),
    keys: flag('--keys <list>', 'numbers of keys', listOf(integer(1, 100_000_000)), '1000000'),
    rate: flag('--rate <n>', 'writes per second', integer(100, 50_000), '2000'),
    everySeconds: flag('--every <s>', 'interval between recovery points', decimal(0.1, 60), '5'),
    rounds: roundsFlag(5),
    seconds: secondsFlag(20, MAX_SECONDS),
    warmSeconds: flag('--warm <s>', 'load before the first round', decimal(1, MAX_SECONDS), '30'),
    leadInSeconds: flag('--lead-in <s>', 'unmeasured load after a suspension', decimal(0.1, MAX_SECONDS), '3'),
    quick: quickFlag({ keys: [10_000], every: 0.5, rounds: 1, seconds: 2, warm: 1, leadIn: 1 }),
    torcMain: TORC_FLAG,
    profileFolder: PROFILE_FLAG,
    ...outputFlags('follow'),
  },
  derive: () => ({ programs: redisPrograms({}) }),
});

export type FollowOptions = OptionsOf<typeof FOLLOW_COMMAND>;
