/** What can be asked of `npm run bench -- cluster`, and the help that says so. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { chosen, list, whole } from '../arguments.ts';
import { runArguments, runOptions, text, type RunOptions } from '../run-options.ts';
import { clusterMeaning, clusterNames, type ClusterName } from './contenders.ts';
import type { ClusterCommand } from './lane.ts';

export interface ClusterOptions extends RunOptions {
  readonly commands: readonly ClusterCommand[];
  readonly findsLeaders: boolean;
  readonly pipelines: readonly number[];
  readonly connections: number;
  readonly servers: readonly ClusterName[];
  readonly isQuick: boolean;
  readonly torcMain: string;
  readonly profileFolder: string | undefined;
}

const full = { rounds: 3, seconds: 3 };
const quick = { rounds: 1, seconds: 1.5 };

export const clusterHelp = `npm run bench -- cluster [options]

Three Torc nodes beside Redis with two replicas and three etcd nodes: SET and GET, 50 connections, values of 100 bytes, 100000
keys drawn at random, in alternating rounds. Needs redis-server and redis-benchmark, and Linux; etcd takes part where it is
installed.

  --rounds N        rounds (${full.rounds})
  --seconds S       length of one measurement (${full.seconds})
  --quick           ${quick.rounds} round of ${quick.seconds} s: to see that it runs, not to quote
  --pipelines LIST  commands sent before waiting for their replies (1,16,100)
  --commands LIST   SET, GET or both (both)
  --any-node        clients ask any node of Torc, which forwards; without it they go to the leader of each key
  --connections N   so many (50)
  --servers LIST    who takes part (all of them)
  --profile FOLDER  each Torc node writes a .cpuprofile there when it stops
  --json FILE       where the numbers go (build/bench/cluster.json)
  --dir FOLDER      where the servers keep their data, on a real disk (build/bench)
  --torc FILE       Torc's main file, to measure what was built (packages/cli/src/main.ts)
  --help            this

Servers:
${clusterNames.map((name) => `  ${name.padEnd(12)} ${clusterMeaning[name]}`).join('\n')}
`;

/** Undefined when help was asked for. Throws an error that a user can read. */
export function parseClusterOptions(args: readonly string[]): ClusterOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...runArguments,
      commands: text,
      'any-node': { type: 'boolean' },
      pipelines: text,
      connections: text,
      servers: text,
      torc: text,
      profile: text,
    },
  });
  if (values.help) return undefined;
  return {
    ...runOptions('cluster', values, values.quick ? quick : full),
    commands: chosen('--commands', values.commands, ['SET', 'GET'] as const),
    isQuick: values.quick,
    findsLeaders: values['any-node'] !== true,
    pipelines: list(values.pipelines ?? '1,16,100').map((item) => whole('--pipelines', item, 1, 1000)),
    connections: whole('--connections', values.connections ?? '50', 1, 1000),
    servers: chosen('--servers', values.servers, clusterNames),
    torcMain: resolve(values.torc ?? join(root, 'packages', 'cli', 'src', 'main.ts')),
    profileFolder: values.profile === undefined ? undefined : resolve(values.profile),
  };
}
