/** The command line of `npm run bench -- queue`. */
import { defineCommand, type OptionsOf } from '../../cli/command-line.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import { outputFlags, quickFlag, REDIS_FLAGS, roundsFlag, secondsFlag, subsetFlag } from '../shared-flags.ts';

export const QUEUE_COMMAND = defineCommand({
  name: 'queue',
  summary: "BullMQ's jobs per second on one node and on a ring, compared with Redis",
  description:
    "Measures BullMQ's completed jobs per second: one producer keeps 200 jobs queued, and one " +
    'worker runs 50 empty jobs at a time. A standalone node is compared with redis-server at appendfsync always. ' +
    'A ring of three with the default layout is compared with redis-server with two replicas and no WAIT, as ' +
    'under Sentinel. So is a sharded ring, where the queue has no hash tag, and its scripts cross slots. ' +
    'The clients connect to a node that does not lead the database at the start. BullMQ is ' +
    'installed into ~/.cache/torc.',
  flags: {
    rows: subsetFlag('--rows <list>', 'deployments', ['standalone', 'ring', 'sharded']),
    rounds: roundsFlag(5),
    seconds: secondsFlag(2),
    quick: quickFlag({ rounds: 1, seconds: 0.3 }),
    ...REDIS_FLAGS,
    ...outputFlags('queue'),
  },
  derive: (values) => ({ programs: redisPrograms(values), warmSeconds: values.quick ? 0.3 : 20 }),
});

export type QueueBenchOptions = OptionsOf<typeof QUEUE_COMMAND>;
