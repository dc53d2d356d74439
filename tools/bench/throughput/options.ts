/** The command lines of `npm run bench -- resp`, for single servers, and `cluster`, for replicated stores. */
import { defineCommand, flag, helpList, optionalFlag, type OptionsOf, type Values } from '../../cli/command-line.ts';
import { integer, oneOf, subsetOf } from '../../cli/flag-parsers.ts';
import type { Contender } from '../contenders/contender.ts';
import { type RedisPrograms, redisPrograms } from '../contenders/redis-programs.ts';
import { type Contenders, REPLICATED_STORES, SINGLE_SERVERS } from '../contenders/table.ts';
import { CLIENT_PLACEMENTS, type ClientPlacement } from '../load/closed-loop.ts';
import {
  BASELINE_FLAG,
  KVROCKS_FLAG,
  outputFlags,
  pathFlag,
  pipelinesFlag,
  PROFILE_FLAG,
  quickFlag,
  REDIS_FLAGS,
  roundsFlag,
  secondsFlag,
  SHARDED_FLAG,
  subsetFlag,
  TORC_FLAG,
} from '../shared-flags.ts';
import { LOAD_GENERATORS, type Workload } from './workloads.ts';

const CLIENT_DESCRIPTIONS = {
  leader: 'to the leaders of their keys',
  'one-node': 'all to the first node. Leaders move there after 3 s, so use --seconds 4 or more, and no other clients',
  cluster: 'to the leaders of their keys, from redis-benchmark --cluster',
  'any-node': 'evenly to all nodes, whatever the key, from redis-benchmark',
  single: 'one client, which sends 200 pipelines to each node in turn',
};

const LOAD_DESCRIPTION =
  'in alternating rounds: SET and GET of random keys with values of 100 bytes. Needs Linux. A server that is not ' +
  'installed is skipped, with a hint on how to install it.';

const COMMON_FLAGS = {
  commands: subsetFlag('--commands <list>', 'commands', ['SET', 'GET']),
  pipelines: pipelinesFlag('1,16,100'),
  connections: flag('--connections <n>', 'total number of connections', integer(1, 1000), '50'),
  keys: flag('--keys <n>', 'number of keys', integer(1000, 10_000_000), '100000'),
  rounds: roundsFlag(5),
  seconds: secondsFlag(2),
  warmSeconds: flag('--warm <s>', 'time limit of the warm-up, per row', integer(0, 3600), '20'),
  quick: quickFlag({ rounds: 1, seconds: 0.3, warm: 0, keys: 1000 }),
  torcMain: TORC_FLAG,
  baseline: BASELINE_FLAG,
  profileFolder: PROFILE_FLAG,
  ...REDIS_FLAGS,
};

export const RESP_COMMAND = defineCommand({
  name: 'resp',
  summary: 'throughput of one node, compared with Redis, Valkey and Kvrocks',
  description: `Compares one Torc node with Redis, Valkey and Kvrocks under redis-benchmark, ${LOAD_DESCRIPTION}`,
  flags: {
    servers: subsetFlag('--servers <list>', 'servers', Object.keys(SINGLE_SERVERS)),
    ...COMMON_FLAGS,
    kvrocks: KVROCKS_FLAG,
    ...outputFlags('resp'),
  },
  derive: (values) => ({
    ...plan('resp', SINGLE_SERVERS, values, ['one-node']),
    generator: 'redis-benchmark' as const,
    nodes: 1,
    sharded: false,
    cassandraJars: '',
  }),
  footer: serversHelp(SINGLE_SERVERS),
});

export const CLUSTER_COMMAND = defineCommand({
  name: 'cluster',
  summary: 'throughput of a ring, compared with Redis, Valkey, etcd and Cassandra',
  description: `Compares a Torc ring with Redis, Valkey, etcd and Cassandra, ${LOAD_DESCRIPTION}`,
  flags: {
    servers: subsetFlag('--servers <list>', 'servers', Object.keys(REPLICATED_STORES)),
    nodes: flag('--nodes <n>', "size of Torc's ring; the other stores have three nodes", integer(3, 32), '3'),
    sharded: SHARDED_FLAG,
    placements: flag('--clients <list>', 'where the clients connect; see below', subsetOf(CLIENT_PLACEMENTS), 'leader'),
    generator: optionalFlag(
      '--load <name>',
      'load generator: own or redis-benchmark (default: depends on --clients). The single client, and servers that ' +
        'need WAIT or another protocol, always use own',
      oneOf(LOAD_GENERATORS),
    ),
    ...COMMON_FLAGS,
    cassandraJars: pathFlag('--jars <folder>', "folder with Cassandra's jars", 'build/bench/cassandra'),
    ...outputFlags('cluster'),
  },
  derive: (values) => plan('cluster', REPLICATED_STORES, values, values.placements),
  footer: [
    helpList('Clients', CLIENT_PLACEMENTS, (name) => CLIENT_DESCRIPTIONS[name]),
    serversHelp(REPLICATED_STORES),
  ].join('\n\n'),
});

export type ThroughputOptions = Omit<OptionsOf<typeof CLUSTER_COMMAND>, 'placements'>;

interface Plan {
  readonly bench: string;
  readonly contenders: ReadonlyMap<string, Contender>;
  readonly workloads: readonly Workload[];
  readonly programs: RedisPrograms;
}

function plan(
  bench: string,
  table: Contenders,
  values: Values<typeof COMMON_FLAGS> & { readonly servers: readonly string[] },
  placements: readonly ClientPlacement[],
): Plan {
  const { servers, baseline, commands, pipelines } = values;
  const contenders = new Map(Object.entries(table).filter(([name]) => servers.includes(name)));
  if (baseline !== undefined) {
    const start: Contender['start'] = (folder, options) => table.torc.start(folder, { ...options, torcMain: baseline });
    contenders.set('torc@baseline', { ...table.torc, start });
  }
  const workloads = placements.flatMap((clients) => {
    const connections = clients === 'single' ? 1 : values.connections;
    return commands.flatMap((command) => pipelines.map((pipeline) => ({ command, pipeline, clients, connections })));
  });
  return { bench, contenders, workloads, programs: redisPrograms(values) };
}

function serversHelp(table: Contenders): string {
  return helpList('Servers', Object.keys(table), (name) => (table[name] as Contender).meaning);
}
