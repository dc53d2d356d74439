/** The command line of `npm run bench -- levels`. */
import { defineCommand, flag, helpList, type OptionsOf } from '../../cli/command-line.ts';
import { anyText, decimal, integer, listOf, subsetOf } from '../../cli/flag-parsers.ts';
import {
  BASELINE_FLAG,
  outputFlags,
  quickFlag,
  roundsFlag,
  secondsFlag,
  SHARDED_FLAG,
  subsetFlag,
  TORC_FLAG,
} from '../shared-flags.ts';

const LOADS = ['single', 'clients', 'pipelines'] as const;

export type LoadName = (typeof LOADS)[number];

const LOAD_DESCRIPTIONS: Readonly<Record<LoadName, string>> = {
  single: "one client, at each node in turn; its latency is the median of the three nodes' figures",
  clients: '--connections clients, spread over the nodes',
  pipelines: 'the same clients, with pipelines of --pipeline commands',
};

/** The leaders move to a node that has had all clients for 3 s, and the single client visits three nodes. */
const MAX_SECONDS = 6;

export const LEVELS_COMMAND = defineCommand({
  name: 'levels',
  summary: 'latency, throughput and CPU time at each consistency level, with and without a delay between the nodes',
  description:
    'Sends SETs and GETs of random keys with values of 100 bytes to a ring of three, in rounds that alternate ' +
    'between the levels. Rates and CPU times include the delivery of hints. For a round trip above 0, the nodes ' +
    'connect to each other through proxies, which share their cores. Clients are never delayed. Needs Linux.',
  flags: {
    commands: subsetFlag('--commands <list>', 'commands', ['SET', 'GET']),
    writeLevels: flag('--writes <list>', 'levels of the SETs', listOf(anyText), 'one,quorum,all'),
    readLevels: flag('--reads <list>', 'levels of the GETs', listOf(anyText), 'one,quorum,strict'),
    loads: flag('--loads <list>', 'loads; see below', subsetOf(LOADS), LOADS.join()),
    roundTripsMs: flag('--round-trips <list>', 'round trips between nodes, in ms', listOf(decimal(0, 200)), '0,2,40'),
    connections: flag('--connections <n>', 'total number of connections', integer(3, 1000), '48'),
    pipeline: flag('--pipeline <n>', 'pipeline depth', integer(2, 1000), '16'),
    keys: flag('--keys <n>', 'number of keys', integer(100, 10_000_000), '100000'),
    rounds: roundsFlag(5),
    seconds: secondsFlag(1, MAX_SECONDS),
    warmSeconds: flag('--warm <s>', 'duration of the warm-up of each ring', decimal(0, 600), '20'),
    quick: quickFlag({ rounds: 1, seconds: 0.1, warm: 0, keys: 100 }),
    sharded: SHARDED_FLAG,
    torcMain: TORC_FLAG,
    baselineMain: BASELINE_FLAG,
    ...outputFlags('levels'),
  },
  footer: helpList('Loads', LOADS, (name) => LOAD_DESCRIPTIONS[name]),
});

export type LevelsOptions = OptionsOf<typeof LEVELS_COMMAND>;
