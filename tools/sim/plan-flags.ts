/** The flags with which `npm run sim` and `npm run sim:soak` shape the plan of each seed. */
import {
  type generatePlan,
  shouldSeedChangeReplicas,
  shouldSeedChangeShardingLayout,
  shouldSeedCrossSlots,
  shouldSeedEvict,
  shouldSeedFlush,
  shouldSeedTrack,
  shouldSeedFollowFeeds,
  shouldSeedListRanges,
  shouldSeedUseDefaults,
  shouldSeedWatch,
  TRAFFIC_PATTERNS,
} from '@torc/sim/cluster/plan-generator';
import { booleanFlag, optionalFlag, type Values } from '../cli/command-line.ts';
import { integer, oneOf } from '../cli/flag-parsers.ts';

export const PLAN_FLAGS = {
  faults: optionalFlag(
    '--faults <n>',
    'faults per run (default: 14, plus one per simulated minute or trickle round)',
    integer(0),
  ),
  changes: optionalFlag('--changes <n>', 'membership changes per run (default: up to 0.4 per fault)', integer(0)),
  defaults: booleanFlag('--defaults', 'let the main clients of every run name no level (default: in one of seven)'),
  eviction: booleanFlag('--eviction', 'add clients that overfill a cache to every run (default: to one of three)'),
  flushes: booleanFlag('--flushes', 'add clients that flush a database to every run (default: one of 24)'),
  groups: booleanFlag('--groups', 'use 64 partitions, so that membership changes form replica groups'),
  layouts: booleanFlag('--layouts', 'keep changing the layout of database 0 in every run (default: in one of four)'),
  smallDisks: booleanFlag('--small-disks', 'give members small disks of unequal sizes, and fill them again and again'),
  split: booleanFlag('--split', 'lose disks in every run, and end it with a second majority (default: one of two)'),
  overload: booleanFlag('--overload', 'add an overload on slow CPUs for every 20 faults'),
  replicas: booleanFlag('--replicas', 'keep changing the replication factor in every run (default: in one of five)'),
  tracking: booleanFlag('--tracking', 'add clients with client-side caches to every run (default: to one of three)'),
  transactions: booleanFlag(
    '--transactions',
    'add clients whose commands cross slots to every run (default: to one of three)',
  ),
  points: booleanFlag('--points', 'like --transactions, with a follower that takes recovery points'),
  watches: booleanFlag('--watches', 'add clients that read under WATCH to every run (default: to one of seven)'),
  feeds: booleanFlag('--feeds', 'add readers of change feeds to every run (default: to one of eleven)'),
  ranges: booleanFlag('--ranges', 'add clients that list keys in order to every run (default: to one of five)'),
  search: booleanFlag('--search', 'add clients that write and search documents'),
  pace: optionalFlag(
    '--pace <name>',
    'dense, bursts or trickle (default: random), or hours for 2 to 4 simulated hours',
    oneOf(TRAFFIC_PATTERNS),
  ),
};

export function planOptions(seed: number, flags: Values<typeof PLAN_FLAGS>): Parameters<typeof generatePlan>[0] {
  const { faults, changes, eviction, flushes, layouts, pace, replicas, tracking, transactions, watches } = flags;
  return {
    seed,
    usesDefaults: flags.defaults || shouldSeedUseDefaults(seed),
    hasEviction: eviction || shouldSeedEvict(seed),
    changesLayout: layouts || shouldSeedChangeShardingLayout(seed),
    changesReplicas: replicas || shouldSeedChangeReplicas(seed),
    hasFlushes: flushes || (shouldSeedFlush(seed) && !tracking),
    hasGroups: flags.groups,
    ...(flags.split && { takesDisks: true }),
    hasKeyGroups: true,
    hasOverload: flags.overload,
    hasFeeds: flags.feeds || shouldSeedFollowFeeds(seed),
    hasRanges: flags.ranges || shouldSeedListRanges(seed),
    hasSearch: flags.search,
    hasSmallDisks: flags.smallDisks,
    hasTracking: tracking || (shouldSeedTrack(seed) && !flushes),
    hasPoints: flags.points,
    hasTransactions: transactions || flags.points || shouldSeedCrossSlots(seed),
    hasWatches: watches || shouldSeedWatch(seed),
    ...(faults === undefined ? {} : { faults }),
    ...(changes === undefined ? {} : { changes }),
    ...(pace === undefined ? {} : { pace }),
  };
}
