/** The command line of `npm run bench -- scale`. */
import { availableParallelism } from 'node:os';
import { defineCommand, flag, optionalFlag, type OptionsOf } from '../../cli/command-line.ts';
import { absolutePath, decimal, integer, listOf, subsetOf } from '../../cli/flag-parsers.ts';
import { redisPrograms } from '../contenders/redis-programs.ts';
import {
  BASELINE_FLAG,
  outputFlags,
  quickFlag,
  REDIS_FLAGS,
  roundsFlag,
  secondsFlag,
  subsetFlag,
  TORC_FLAG,
} from '../shared-flags.ts';
import { commonNodeCount, parseShape, SHAPE_SYNTAX } from './shape.ts';

const SCALE_ROWS = ['cluster-set', 'any-node-set', 'cluster-get', 'any-node-get'] as const;

export type ScaleRow = (typeof SCALE_ROWS)[number];

const SCALE_GENERATORS = ['own', 'redis-benchmark'] as const;

export type ScaleGenerator = (typeof SCALE_GENERATORS)[number];

export const SCALE_COMMAND = defineCommand({
  name: 'scale',
  summary: 'the cost of a request in one large ring, compared with separate small rings',
  description:
    'Divides the same number of nodes into sharded rings in several ways (shapes), and compares the CPU time of a ' +
    'request with that in the first shape. "4x3" is four separate rings of three, which scale perfectly, and "12" ' +
    'is one ring. A ring with "-grown" starts with three nodes and adds the others, one with "-rebalanced" runs ' +
    'torc rebalance, and one with "-baseline" runs the build of --baseline. All shapes keep running, and get the ' +
    'load in turn. Cluster clients send each key to its leader, and the other clients to any node of its ring. ' +
    'The generator "own" is one process at a higher priority than the nodes. "redis-benchmark" is one process ' +
    'for each node, at the same priority, and needs version 8.',
  flags: {
    shapes: flag('--shapes <list>', `shapes, each ${SHAPE_SYNTAX}`, listOf(parseShape), '4x3,12'),
    rows: subsetFlag('--rows <list>', 'workloads', SCALE_ROWS),
    generators: flag(
      '--generators <list>',
      `load generators: ${SCALE_GENERATORS.join(', ')}`,
      subsetOf(SCALE_GENERATORS),
      'own',
    ),
    connectionsPerNode: flag('--connections <n>', 'connections per node', integer(1, 1000), '36'),
    keysPerNode: flag('--keys <n>', 'keys per node', integer(100, 1_000_000), '5000'),
    pipeline: flag('--pipeline <n>', 'pipeline depth', integer(1, 1000), '1'),
    slowdown: optionalFlag(
      '--slowdown <factor>',
      "factor by which the nodes' clocks are slowed (default: nodes per core)",
      decimal(1, 100),
    ),
    rounds: roundsFlag(5),
    seconds: secondsFlag(4),
    warmRounds: flag('--warm-rounds <n>', 'number of warm-up rounds', integer(0, 1000), '8'),
    quick: quickFlag({ rounds: 1, seconds: 0.3, warmRounds: 0, keys: 100 }),
    redisFolder: REDIS_FLAGS.redis,
    torcMain: TORC_FLAG,
    baselineMain: BASELINE_FLAG,
    perfFolder: optionalFlag('--perf <folder>', 'folder for profiles of an extra round; needs perf', absolutePath),
    ...outputFlags('scale'),
  },
  derive({ shapes, slowdown, baselineMain, redisFolder }) {
    if (shapes.some(({ isBaseline }) => isBaseline) !== (baselineMain !== undefined)) {
      throw new Error('--baseline and a shape that ends in -baseline need each other, as in --shapes 12,12-baseline');
    }
    const nodes = commonNodeCount(shapes);
    return {
      slowdown: slowdown ?? Math.max(1, nodes / availableParallelism()),
      benchmarkProgram: redisPrograms({ redis: redisFolder }).benchmark,
    };
  },
});

export type ScaleOptions = OptionsOf<typeof SCALE_COMMAND>;
