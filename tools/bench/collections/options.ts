/** The command line of `npm run bench -- collections`. */
import { defineCommand, type OptionsOf } from '../../cli/command-line.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import {
  KVROCKS_FLAG,
  outputFlags,
  pipelinesFlag,
  quickFlag,
  REDIS_FLAGS,
  roundsFlag,
  secondsFlag,
  subsetFlag,
} from '../shared-flags.ts';
import { MEMBER_COUNT, WORKLOADS } from './workloads.ts';

export const COLLECTIONS_COMMAND = defineCommand({
  name: 'collections',
  summary: 'hashes, lists, sets, sorted sets and streams on one node, compared with Redis and Kvrocks',
  description:
    'Runs redis-benchmark with 50 connections on one key, against a standalone node and redis-server at ' +
    `appendfsync always. HSET, ZADD and the reads use random members among ${MEMBER_COUNT}. LPUSH, SADD and XADD ` +
    'add to a new key, and LPOP empties it again. Kvrocks with syncs takes part if it is installed.',
  flags: {
    rows: subsetFlag('--rows <list>', 'workloads', Object.keys(WORKLOADS)),
    pipelines: pipelinesFlag('1,16'),
    rounds: roundsFlag(5),
    seconds: secondsFlag(1),
    quick: quickFlag({ rounds: 1, seconds: 0.1 }),
    ...REDIS_FLAGS,
    kvrocks: KVROCKS_FLAG,
    ...outputFlags('collections'),
  },
  derive: (values) => ({
    programs: redisPrograms(values),
    /** The number of commands that fill a key, and that warm up a server. */
    warmRequests: values.quick ? 2000 : 5 * MEMBER_COUNT,
  }),
});

export type CollectionsBenchOptions = OptionsOf<typeof COLLECTIONS_COMMAND>;
