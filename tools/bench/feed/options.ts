/** The command line of `npm run bench -- feed`. */
import { defineCommand, type OptionsOf } from '../../cli/command-line.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import {
  BASELINE_FLAG,
  outputFlags,
  PROFILE_FLAG,
  pipelinesFlag,
  quickFlag,
  roundsFlag,
  secondsFlag,
  subsetFlag,
  TORC_FLAG,
} from '../shared-flags.ts';

export const FEED_STORES = ['standalone', 'ring', 'sharded', 'etcd'] as const;

const FEED_PARTS = ['writes', 'delay', 'idle'] as const;

export const FEED_COMMAND = defineCommand({
  name: 'feed',
  summary: "the cost of a change feed for SET, and the delay of its readers beside etcd's watch",
  description:
    'Alternates rounds of SET from 50 connections between servers with and without a feed. One client then reads the ' +
    'feed from its start. For the delay, one client writes new keys, and another follows them with BLOCK, ' +
    "with the library's changes, or with a watch of three etcd nodes. etcd must be on the PATH. Last, 1,000 readers " +
    'over RESP, and then 300 over HTTP, wait on one node for keys that are never written.',
  flags: {
    stores: subsetFlag('--stores <list>', 'stores to measure', FEED_STORES),
    parts: subsetFlag('--parts <list>', 'measurements to take', FEED_PARTS),
    pipelines: pipelinesFlag('1,16'),
    rounds: roundsFlag(5),
    seconds: secondsFlag(3),
    quick: quickFlag({ rounds: 1, seconds: 0.2 }),
    torcMain: TORC_FLAG,
    baseline: BASELINE_FLAG,
    profileFolder: PROFILE_FLAG,
    ...outputFlags('feed'),
  },
  derive: () => ({ programs: redisPrograms({}) }),
});

export type FeedOptions = OptionsOf<typeof FEED_COMMAND>;
