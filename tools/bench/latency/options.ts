/** The command line of `npm run bench -- latency`. */
import { defineCommand, flag, helpList, type OptionsOf } from '../../cli/command-line.ts';
import { decimal, integer, subsetOf } from '../../cli/flag-parsers.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import {
  BASELINE_FLAG,
  TORC_FLAG,
  KVROCKS_FLAG,
  outputFlags,
  quickFlag,
  REDIS_FLAGS,
  roundsFlag,
  secondsFlag,
  subsetFlag,
  valueBytesFlag,
} from '../shared-flags.ts';
import { CONTENDER_DESCRIPTIONS, CONTENDER_NAMES } from './contenders.ts';
import { SCENARIO_DESCRIPTIONS, SCENARIOS } from './summary.ts';

const MAX_SECONDS = 600;

export const LATENCY_COMMAND = defineCommand({
  name: 'latency',
  summary: 'latency percentiles at a fixed request rate, compared with Redis and Kvrocks',
  description:
    'Sends SETs and GETs of random keys, half each, at a fixed rate, over connections that are spread over the ' +
    'nodes. Latency counts from the time at which a request was due. Each contender is loaded once, and is ' +
    'suspended while another is measured. Needs Linux. A server that is not installed is skipped.',
  flags: {
    servers: subsetFlag('--servers <list>', 'servers', CONTENDER_NAMES),
    scenarios: flag('--scenarios <list>', 'scenarios; see below', subsetOf(SCENARIOS), 'settled'),
    rounds: roundsFlag(5),
    seconds: secondsFlag(20, MAX_SECONDS),
    warmSeconds: flag('--warm <s>', 'load on Torc before it counts as settled', decimal(1, MAX_SECONDS), '60'),
    leadInSeconds: flag('--lead-in <s>', 'unmeasured load after a suspension', decimal(0.1, MAX_SECONDS), '3'),
    restartSeconds: flag('--after-start <s>', 'duration of the restart scenario', decimal(0.1, MAX_SECONDS), '30'),
    eventSeconds: flag(
      '--event-limit <s>',
      'longest measurement of a compaction, a backup or torc add',
      decimal(0.1, MAX_SECONDS),
      '300',
    ),
    quick: quickFlag({ rounds: 1, seconds: 2, warm: 2, leadIn: 1, afterStart: 2, keys: 10_000 }),
    rate: flag('--rate <n>', 'requests per second', integer(100, 50_000), '2000'),
    connections: flag('--connections <n>', 'number of connections', integer(1, 1000), '48'),
    keys: flag('--keys <n>', 'number of keys', integer(1, 100_000_000), '500000'),
    valueBytes: valueBytesFlag(16, 1024 * 1024),
    torcMain: TORC_FLAG,
    baseline: BASELINE_FLAG,
    redis: REDIS_FLAGS.redis,
    kvrocks: KVROCKS_FLAG,
    ...outputFlags('latency'),
  },
  derive: (values) => ({ programs: redisPrograms(values) }),
  footer: [
    helpList('Servers', CONTENDER_NAMES, (name) => CONTENDER_DESCRIPTIONS[name]),
    helpList('Scenarios', SCENARIOS, (name) => SCENARIO_DESCRIPTIONS[name]),
  ].join('\n\n'),
});

export type LatencyOptions = OptionsOf<typeof LATENCY_COMMAND>;
