/** The options of `npm run bench -- cluster`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseChoices, parseList, parseInteger } from '../arguments.ts';
import { redisArguments, redisHelp, redisPrograms } from '../redis-programs.ts';
import { runArguments, runOptions, STRING_OPTION, type RunOptions } from '../run-options.ts';
import { mainFileOf } from '../ring.ts';
import type { ContenderOptions } from './contenders/contender.ts';
import { type ContenderName, contenderNames, contenders } from './contenders/table.ts';
import { CLIENT_PLACEMENTS } from './load.ts';
import { TARGET_GROUPS, TARGET_CONNECTION_COUNT, BASELINE_COMMIT, workloadsForTargets } from './ring-targets.ts';
import {
  type ClusterWorkload,
  DEFAULT_NODES,
  type LoadGeneratorName,
  LOAD_GENERATORS,
  type PlannedWorkload,
} from './workloads.ts';

export interface ClusterOptions extends RunOptions, ContenderOptions {
  readonly rows: readonly PlannedWorkload[];
  /**
   * The load generator to use for all workloads. If undefined, it is chosen per workload, based on how the workload
   * distributes its connections over the nodes.
   */
  readonly generator: LoadGeneratorName | undefined;
  readonly keys: number;
  readonly warmSeconds: number;
}

const FIRST_RELEASE = 'ec3adf9';
const full = { rounds: 3, seconds: 3, warm: 50 };
const quick = { rounds: 1, seconds: 1.5, warm: 2 };
const forAims = { rounds: 5, seconds: 2, warm: 12 };

const rowArguments = {
  commands: STRING_OPTION,
  pipelines: STRING_OPTION,
  clients: STRING_OPTION,
  nodes: STRING_OPTION,
  connections: STRING_OPTION,
  'per-node': STRING_OPTION,
  servers: STRING_OPTION,
} as const;

type RowValues = Readonly<Partial<Record<keyof typeof rowArguments, string>>>;

export const clusterHelp = `npm run bench -- cluster [options]

A Torc ring beside Redis, Valkey, etcd, Cassandra, an earlier Torc and the floor of the runtime: SET and GET of random
keys with values of 100 bytes, in interleaved rounds. Needs Linux. A server that is not installed is skipped, with a
line on how to get it.

Rows:
  --aims LIST       only the rows and servers that these aims need: all, or some of ${TARGET_GROUPS.join(', ')}.
                    Changes the defaults to --rounds ${forAims.rounds} --seconds ${forAims.seconds} --warm ${forAims.warm} --commit ${BASELINE_COMMIT}
  --commands LIST   SET, GET or both (both)
  --pipelines LIST  commands sent before waiting for their replies (1,16,100)
  --clients LIST    where the connections go (leader):
                      leader    to the leaders of their keys
                      one-node  all to the first node. Leaders follow such clients after 3 s, so use --seconds 4 or
                                more, and no other clients in the run
                      cluster   to the leaders of their keys, from redis-benchmark --cluster
                      any-node  evenly to all nodes, whatever the key, from redis-benchmark
                      single    one client, which sends 200 pipelines to each node in turn
  --nodes LIST      ring sizes, such as 3,5,9 (${DEFAULT_NODES}). Only torc, earlier and floor run at other sizes
  --connections N   connections in all (50; ${TARGET_CONNECTION_COUNT} for cluster and any-node)
  --per-node N      connections for each node, instead of --connections
  --servers LIST    the servers that take part (all)

Measurement:
  --rounds N        rounds (${full.rounds})
  --seconds S       length of one measurement (${full.seconds})
  --warm S          the warm-up counts operations, but ends after S seconds per row and three nodes (${full.warm})
  --quick           ${quick.rounds} round of ${quick.seconds} s: to see that it runs, not to quote
  --keys N          number of keys (100000)
  --load NAME       own or redis-benchmark, instead of the default of --clients. The single client, and servers that
                    need WAIT, TLS or another protocol, always get the benchmark's own load generator

Programs and files:
  --torc FILE       Torc's main file, to measure what was built (packages/cli/src/main.ts)
  --commit NAME     the commit of the server "earlier" (${FIRST_RELEASE})
${redisHelp}
  --jars FOLDER     Cassandra's jars (build/bench/cassandra)
  --profile FOLDER  each Torc node writes a .cpuprofile there when it stops
  --json FILE       where the numbers go (build/bench/cluster.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --help            this

Servers:
${contenderNames.map((name) => `  ${name.padEnd(14)} ${contenders[name].meaning}`).join('\n')}
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseClusterOptions(args: readonly string[]): ClusterOptions | undefined {
  const own = {
    aims: STRING_OPTION,
    load: STRING_OPTION,
    keys: STRING_OPTION,
    warm: STRING_OPTION,
    commit: STRING_OPTION,
    jars: STRING_OPTION,
    torc: STRING_OPTION,
    profile: STRING_OPTION,
  };
  const options = { ...runArguments, ...rowArguments, ...redisArguments, ...own };
  const { values } = parseArgs({ args: [...args], options });
  if (values.help) return undefined;
  const { aims, load } = values;
  const defaults = values.quick ? quick : aims === undefined ? full : forAims;
  const generator = LOAD_GENERATORS.find((name) => name === load);
  if (load !== undefined && generator === undefined) throw new Error(`--load is own or redis-benchmark, not "${load}"`);
  return {
    ...runOptions('cluster', values, defaults),
    rows: aims === undefined ? chosenRows(values) : aimedRows(aims, values),
    generator,
    keys: parseInteger('--keys', values.keys ?? '100000', 1000, 10_000_000),
    warmSeconds: parseInteger('--warm', values.warm ?? String(defaults.warm), 0, 3600),
    commit: values.commit ?? (aims === undefined ? FIRST_RELEASE : BASELINE_COMMIT),
    cassandraJars: resolve(values.jars ?? join(root, 'build', 'bench', 'cassandra')),
    programs: redisPrograms(values),
    torcMain: resolve(values.torc ?? mainFileOf()),
    profileFolder: values.profile === undefined ? undefined : resolve(values.profile),
  };
}

function aimedRows(aims: string, values: RowValues): readonly PlannedWorkload[] {
  const conflict = Object.keys(rowArguments).find((name) => name in values);
  if (conflict !== undefined) throw new Error(`--aims selects the rows and servers itself: leave out --${conflict}`);
  return workloadsForTargets(parseChoices('--aims', aims === 'all' ? undefined : aims, TARGET_GROUPS));
}

function chosenRows(values: RowValues): readonly PlannedWorkload[] {
  const commands = parseChoices('--commands', values.commands, ['SET', 'GET'] as const);
  const pipelines = parseList(values.pipelines ?? '1,16,100').map((item) => parseInteger('--pipelines', item, 1, 1000));
  const sizes = parseList(values.nodes ?? String(DEFAULT_NODES)).map((item) => parseInteger('--nodes', item, 3, 32));
  const servers: readonly ContenderName[] = parseChoices('--servers', values.servers, contenderNames);
  const rows = [...new Set(sizes)].flatMap((nodes) =>
    parseChoices('--clients', values.clients ?? 'leader', CLIENT_PLACEMENTS).flatMap((clients) => {
      const connections = connectionsOf(values, { nodes, clients });
      return commands.flatMap((command) =>
        pipelines.map((pipeline): ClusterWorkload => ({ command, pipeline, clients, nodes, connections })),
      );
    }),
  );
  return rows.map((row) => ({ row, servers: servers.filter((name) => contenders[name].takesPartIn(row)) }));
}

function connectionsOf(values: RowValues, { nodes, clients }: Pick<ClusterWorkload, 'nodes' | 'clients'>): number {
  const { connections, 'per-node': perNode } = values;
  if (connections !== undefined && perNode !== undefined) throw new Error('give --connections or --per-node, not both');
  if (clients === 'single') return 1;
  if (perNode !== undefined) return nodes * parseInteger('--per-node', perNode, 1, 1000);
  if (connections !== undefined) return parseInteger('--connections', connections, 1, 1000);
  return clients === 'cluster' || clients === 'any-node' ? TARGET_CONNECTION_COUNT : 50;
}
