/** The command line of `npm run bench -- script`. */
import { defineCommand, type OptionsOf } from '../../cli/command-line.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import {
  outputFlags,
  pipelinesFlag,
  quickFlag,
  REDIS_FLAGS,
  roundsFlag,
  secondsFlag,
  SHARDED_FLAG,
} from '../shared-flags.ts';

export const SCRIPT_COMMAND = defineCommand({
  name: 'script',
  summary: "a rate limiter's Lua script on one node and on a ring, compared with Redis",
  description:
    "Runs a rate limiter's script, with the commands that rate-limiter-flexible uses: EVALSHA on 100000 random " +
    'keys, from 50 connections. A standalone node is compared with redis-server at appendfsync always. A ring of ' +
    'three, whose clients send each key to its leader, is compared with redis-server with two replicas and one ' +
    'WAIT 1 after each pipeline.',
  flags: {
    pipelines: pipelinesFlag('1,16'),
    rounds: roundsFlag(5),
    seconds: secondsFlag(2.5),
    quick: quickFlag({ rounds: 1, seconds: 0.3 }),
    ...REDIS_FLAGS,
    sharded: SHARDED_FLAG,
    ...outputFlags('script'),
  },
  derive: (values) => ({ programs: redisPrograms(values), warmSeconds: values.quick ? 0.3 : 20 }),
});

export type ScriptBenchOptions = OptionsOf<typeof SCRIPT_COMMAND>;
