/** What can be asked of `npm run bench -- cluster`, and the help that says so. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { chosen, list, whole } from '../arguments.ts';
import { runArguments, runOptions, text, type RunOptions } from '../run-options.ts';
import { mainFileOf } from '../ring.ts';
import type { ContenderOptions } from './contenders/contender.ts';
import { type ClusterName, clusterNames, contenders } from './contenders/table.ts';
import { CLIENTS } from './load.ts';
import type { ClusterRow } from './rows.ts';

export interface ClusterOptions extends RunOptions, ContenderOptions {
  readonly rows: readonly ClusterRow[];
  readonly connections: number;
  readonly keys: number;
  readonly warmSeconds: number;
  readonly servers: readonly ClusterName[];
}

const FIRST_RELEASE = 'ec3adf9';
const full = { rounds: 3, seconds: 3 };
const quick = { rounds: 1, seconds: 1.5 };

export const clusterHelp = `npm run bench -- cluster [options]

Three Torc nodes beside three of Redis, etcd, Cassandra and an earlier Torc: SET and GET of random keys with values of
100 bytes, in alternating rounds. Needs Linux. A server that is not installed is skipped, with a line on how to get it.

  --rounds N        rounds (${full.rounds})
  --seconds S       length of one measurement (${full.seconds})
  --quick           ${quick.rounds} round of ${quick.seconds} s: to see that it runs, not to quote
  --pipelines LIST  commands sent before waiting for their replies (1,16,100)
  --commands LIST   SET, GET or both (both)
  --clients LIST    leader: connections go to the leaders of their keys; one-node: all go to the first node (leader).
                    Leaders follow such clients after 3 s: take --seconds 4 or more, and one kind in a run
  --keys N          so many (100000)
  --warm S          the warm-up counts operations, but ends after so many seconds a row (50)
  --connections N   so many (50)
  --servers LIST    who takes part (all of them)
  --commit NAME     the commit of the server "earlier" (${FIRST_RELEASE})
  --jars FOLDER     Cassandra's jars (build/bench/cassandra)
  --profile FOLDER  each Torc node writes a .cpuprofile there when it stops
  --json FILE       where the numbers go (build/bench/cluster.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --torc FILE       Torc's main file, to measure what was built (packages/cli/src/main.ts)
  --help            this

Servers:
${clusterNames.map((name) => `  ${name.padEnd(14)} ${contenders[name].meaning}`).join('\n')}
`;

/** Undefined when help was asked for. Throws an error that a user can read. */
export function parseClusterOptions(args: readonly string[]): ClusterOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...runArguments,
      commands: text,
      clients: text,
      keys: text,
      warm: text,
      commit: text,
      jars: text,
      pipelines: text,
      connections: text,
      servers: text,
      torc: text,
      profile: text,
    },
  });
  if (values.help) return undefined;
  const commands = chosen('--commands', values.commands, ['SET', 'GET'] as const);
  const pipelines = list(values.pipelines ?? '1,16,100').map((item) => whole('--pipelines', item, 1, 1000));
  return {
    ...runOptions('cluster', values, values.quick ? quick : full),
    rows: chosen('--clients', values.clients ?? 'leader', CLIENTS).flatMap((clients) =>
      commands.flatMap((command) => pipelines.map((pipeline) => ({ command, pipeline, clients }))),
    ),
    keys: whole('--keys', values.keys ?? '100000', 1000, 10_000_000),
    warmSeconds: whole('--warm', values.warm ?? (values.quick ? '2' : '50'), 0, 3600),
    commit: values.commit ?? FIRST_RELEASE,
    cassandraJars: resolve(values.jars ?? join(root, 'build', 'bench', 'cassandra')),
    connections: whole('--connections', values.connections ?? '50', 1, 1000),
    servers: chosen('--servers', values.servers, clusterNames),
    torcMain: resolve(values.torc ?? mainFileOf()),
    profileFolder: values.profile === undefined ? undefined : resolve(values.profile),
  };
}
