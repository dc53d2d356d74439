/** The options of `npm run bench -- profile`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseChoices, parseList, parseNumber, parseInteger } from '../arguments.ts';
import type { ClusterCommand } from '../cluster/load-connection.ts';
import { STRING_OPTION } from '../run-options.ts';

export const SETUPS = ['lone', 'leader', 'one-node'] as const;

export type Setup = (typeof SETUPS)[number];

export interface ProfileOptions {
  readonly setups: readonly Setup[];
  readonly commands: readonly ClusterCommand[];
  readonly pipelines: readonly number[];
  readonly seconds: number;
  readonly warmSeconds: number;
  readonly functions: number;
  readonly jsonFile: string;
  readonly dataFolder: string;
}

export const profileHelp = `npm run bench -- profile [options]

Shows where nodes spend their processor time under the load of the bench "cluster", kernel and helper threads included.
Needs Linux and perf (Debian: linux-perf), with the right to sample the kernel.

  --setups LIST     lone: one node; leader: three nodes, connections go to the leaders of their keys; one-node: three
                    nodes, all connections go to the first (all)
  --commands LIST   SET, GET or both (both)
  --pipelines LIST  commands sent before waiting for their replies (1,16,100)
  --seconds S       length of one profile (2)
  --warm S          load before each profile, so that the compiler has seen the work (6)
  --functions N     also list so many of the most expensive functions of each row (0)
  --json FILE       where the numbers go (build/bench/profile.json)
  --dir FOLDER      where the nodes keep their data, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseProfileOptions(args: readonly string[]): ProfileOptions | undefined {
  const rows = {
    setups: STRING_OPTION,
    commands: STRING_OPTION,
    pipelines: STRING_OPTION,
    seconds: STRING_OPTION,
    warm: STRING_OPTION,
    functions: STRING_OPTION,
  };
  const { values } = parseArgs({
    args: [...args],
    options: { ...rows, json: STRING_OPTION, dir: STRING_OPTION, help: { type: 'boolean', default: false } },
  });
  if (values.help) return undefined;
  return {
    setups: parseChoices('--setups', values.setups, SETUPS),
    commands: parseChoices('--commands', values.commands, ['SET', 'GET'] as const),
    pipelines: parseList(values.pipelines ?? '1,16,100').map((item) => parseInteger('--pipelines', item, 1, 1000)),
    seconds: parseNumber('--seconds', values.seconds ?? '2', 0.1, 60),
    warmSeconds: parseNumber('--warm', values.warm ?? '6', 0.1, 600),
    functions: parseInteger('--functions', values.functions ?? '0', 0, 200),
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', 'profile.json')),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
