/** The command line of `npm run bench -- pubsub`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { integer } from '../../cli/flag-parsers.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import { outputFlags, pipelinesFlag, REDIS_FLAGS, roundsFlag, secondsFlag, SHARDED_FLAG } from '../shared-flags.ts';

export const PUBSUB_COMMAND = defineCommand({
  name: 'pubsub',
  summary: 'delivery of messages to many subscribers, compared with Redis',
  description:
    'One client publishes to one channel, and every subscriber must receive every message. The contenders are ' +
    'redis-server, a standalone Torc node, and a ring of three whose subscribers are spread over the nodes.',
  flags: {
    subscribers: flag('--subscribers <n>', 'number of subscribers', integer(1, 5000), '100'),
    pipelines: pipelinesFlag('1,16,100', 10_000),
    messageBytes: flag('--bytes <n>', 'size of a message', integer(0, 1024 * 1024), '100'),
    rounds: roundsFlag(5),
    seconds: secondsFlag(1, 600),
    ...REDIS_FLAGS,
    sharded: SHARDED_FLAG,
    ...outputFlags('pubsub'),
  },
  derive: (values) => ({ programs: redisPrograms(values) }),
});

export type PubSubBenchOptions = OptionsOf<typeof PUBSUB_COMMAND>;
