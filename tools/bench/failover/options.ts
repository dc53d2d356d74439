/** The options of `npm run bench -- failover`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseInteger } from '../arguments.ts';

export interface FailoverBenchOptions {
  readonly kills: number;
  readonly clients: number;
  readonly jsonFile: string;
  readonly dataFolder: string;
}

export const failoverHelp = `npm run bench -- failover [options]

Three nodes. Clients count, each its own key, one INCR after the other. The node that leads most of their keys is killed
(SIGKILL) while they ask the other two, and is started again. How long did a client wait for one reply, at most?
In the end each counter has to be what was acknowledged.

  --kills N     how often (50)
  --clients N   so many counters (12)
  --json FILE   where the numbers go (build/bench/failover.json)
  --dir FOLDER  where the nodes keep their data, on a real disk (build/bench)
  --help        this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseFailoverOptions(args: readonly string[]): FailoverBenchOptions | undefined {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    args: [...args],
    options: { kills: text, clients: text, json: text, dir: text, help: { type: 'boolean', default: false } },
  });
  if (values.help) return undefined;
  return {
    kills: parseInteger('--kills', values.kills ?? '50', 1, 10_000),
    clients: parseInteger('--clients', values.clients ?? '12', 1, 1000),
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', 'failover.json')),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
