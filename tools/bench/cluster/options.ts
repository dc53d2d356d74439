/** The command line of `npm run bench -- cluster`. */
import { defineCommand, flag, helpList, optionalFlag, type OptionsOf, type Values } from '../../command-line.ts';
import { anyText, integer, listOf, oneOf, subsetOf } from '../../flag-parsers.ts';
import { redisPrograms } from '../redis-programs.ts';
import {
  outputFlags,
  pathFlag,
  pipelinesFlag,
  PROFILE_FLAG,
  quickFlag,
  REDIS_FLAGS,
  roundsFlag,
  secondsFlag,
  subsetFlag,
  TORC_FLAG,
} from '../shared-flags.ts';
import { contenderNames, contenders } from './contenders/table.ts';
import { CLIENT_PLACEMENTS } from './load.ts';
import { BASELINE_COMMIT, TARGET_CONNECTION_COUNT, TARGET_GROUPS, workloadsForTargets } from './ring-targets.ts';
import { type ClusterWorkload, DEFAULT_NODES, LOAD_GENERATORS, type PlannedWorkload } from './workloads.ts';

const FIRST_RELEASE = 'ec3adf9';

const CLIENT_DESCRIPTIONS = {
  leader: 'to the leaders of their keys',
  'one-node': 'all to the first node. Leaders move there after 3 s, so use --seconds 4 or more, and no other clients',
  cluster: 'to the leaders of their keys, from redis-benchmark --cluster',
  'any-node': 'evenly to all nodes, whatever the key, from redis-benchmark',
  single: 'one client, which sends 200 pipelines to each node in turn',
};

const ROW_FLAGS = {
  commands: subsetFlag('--commands <list>', 'commands', ['SET', 'GET']),
  pipelines: pipelinesFlag('1,16,100'),
  placements: flag('--clients <list>', 'where the clients connect; see below', subsetOf(CLIENT_PLACEMENTS), 'leader'),
  sizes: flag(
    '--nodes <list>',
    'ring sizes; only torc, earlier and floor run at other sizes than the default',
    listOf(integer(3, 32)),
    String(DEFAULT_NODES),
  ),
  connections: optionalFlag(
    '--connections <n>',
    `total number of connections (default: 50, or ${TARGET_CONNECTION_COUNT} for cluster and any-node)`,
    integer(1, 1000),
  ),
  perNode: optionalFlag('--per-node <n>', 'connections to each node', integer(1, 1000)).conflicts('connections'),
  servers: subsetFlag('--servers <list>', 'servers', contenderNames),
};

type RowValues = Values<typeof ROW_FLAGS>;

const AIMS_FLAG = optionalFlag(
  '--aims <list>',
  `only the rows and servers that these aims need: all, or some of ${TARGET_GROUPS.join(', ')}. ` +
    `Changes the defaults to --rounds 5 --seconds 2 --warm 12 --commit ${BASELINE_COMMIT}`,
  (text) => (text === 'all' ? TARGET_GROUPS : subsetOf(TARGET_GROUPS)(text)),
)
  .implies({ rounds: 5, seconds: 2, warm: 12, commit: BASELINE_COMMIT })
  .conflicts(Object.values(ROW_FLAGS).map((option) => option.attributeName()));

export const CLUSTER_COMMAND = defineCommand({
  name: 'cluster',
  summary: 'a ring, compared with Redis, Valkey, etcd, Cassandra, an earlier Torc and the floor',
  description:
    'Compares a Torc ring with Redis, Valkey, etcd, Cassandra, an earlier Torc and the floor of the runtime, in ' +
    'interleaved rounds: SET and GET of random keys with values of 100 bytes. Needs Linux. A server that is not ' +
    'installed is skipped, with a hint on how to install it.',
  flags: {
    aims: AIMS_FLAG,
    ...ROW_FLAGS,
    rounds: roundsFlag(3),
    seconds: secondsFlag(3),
    warmSeconds: flag('--warm <s>', 'time limit of the warm-up, per row and three nodes', integer(0, 3600), '50'),
    // Listed after `--aims`, so that its defaults take precedence.
    quick: quickFlag({ rounds: 1, seconds: 1.5, warm: 2 }),
    keys: flag('--keys <n>', 'number of keys', integer(1000, 10_000_000), '100000'),
    generator: optionalFlag(
      '--load <name>',
      'load generator: own or redis-benchmark (default: depends on --clients). The single client, and servers that ' +
        'need WAIT, TLS or another protocol, always use own',
      oneOf(LOAD_GENERATORS),
    ),
    torcMain: TORC_FLAG,
    commit: flag('--commit <name>', 'commit of the server "earlier"', anyText, FIRST_RELEASE),
    ...REDIS_FLAGS,
    cassandraJars: pathFlag('--jars <folder>', "folder with Cassandra's jars", 'build/bench/cassandra'),
    profileFolder: PROFILE_FLAG,
    ...outputFlags('cluster'),
  },
  derive: (values) => ({
    rows: values.aims === undefined ? chosenRows(values) : workloadsForTargets(values.aims),
    programs: redisPrograms(values),
  }),
  footer: [
    helpList('Clients', CLIENT_PLACEMENTS, (name) => CLIENT_DESCRIPTIONS[name]),
    helpList('Servers', contenderNames, (name) => contenders[name].meaning),
  ].join('\n\n'),
});

export type ClusterOptions = OptionsOf<typeof CLUSTER_COMMAND>;

function chosenRows(values: RowValues): readonly PlannedWorkload[] {
  const { sizes, placements, commands, pipelines, servers } = values;
  const rows = [...new Set(sizes)].flatMap((nodes) =>
    placements.flatMap((clients) => {
      const connections = connectionsOf(values, { nodes, clients });
      return commands.flatMap((command) =>
        pipelines.map((pipeline): ClusterWorkload => ({ command, pipeline, clients, nodes, connections })),
      );
    }),
  );
  return rows.map((row) => ({ row, servers: servers.filter((name) => contenders[name].takesPartIn(row)) }));
}

function connectionsOf(values: RowValues, { nodes, clients }: Pick<ClusterWorkload, 'nodes' | 'clients'>): number {
  if (clients === 'single') return 1;
  if (values.perNode !== undefined) return nodes * values.perNode;
  return values.connections ?? (clients === 'cluster' || clients === 'any-node' ? TARGET_CONNECTION_COUNT : 50);
}
