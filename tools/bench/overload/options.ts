/** The options of `npm run bench -- overload`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseNumber, parseInteger } from '../arguments.ts';
import { STRING_OPTION } from '../run-options.ts';

export interface OverloadOptions {
  readonly seconds: number;
  readonly times: number;
  readonly deadlineMs: number;
  readonly budget: string;
  /** Send commands to any node instead of the key's leader, so that two in three are forwarded. */
  readonly anyNode: boolean;
  readonly connections: number;
  readonly peak: number | undefined;
  readonly jsonFile: string;
  readonly dataFolder: string;
}

export const overloadHelp = `npm run bench -- overload [options]

Three nodes share one core, and the load has another (Linux, taskset). The load is an open loop: it sends SETs at a set
rate to their keys' leaders, whatever is answered. The rate rises until goodput, the OKs within the deadline, has its peak. Then
several times the peak is offered, and after that half of it.

  --seconds N      of overload (60)
  --times N        so many times the peak is offered (2)
  --deadline N     an answer counts if it comes within so many ms (200)
  --budget TIME    the nodes' --latency-budget, or off (100ms)
  --connections N  of the load (12)
  --any-node       keys go to any node, so that two of three are forwarded
  --peak N         skips the search, and takes so many SETs a second as the peak
  --json FILE      where the numbers go (build/bench/overload.json)
  --dir FOLDER     where the nodes keep their data, on a real disk (build/bench)
  --help           this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseOverloadOptions(args: readonly string[]): OverloadOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seconds: STRING_OPTION,
      times: STRING_OPTION,
      deadline: STRING_OPTION,
      budget: STRING_OPTION,
      connections: STRING_OPTION,
      'any-node': { type: 'boolean', default: false },
      peak: STRING_OPTION,
      json: STRING_OPTION,
      dir: STRING_OPTION,
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return undefined;
  return {
    seconds: parseInteger('--seconds', values.seconds ?? '60', 1, 3600),
    times: parseNumber('--times', values.times ?? '2', 1, 100),
    deadlineMs: parseInteger('--deadline', values.deadline ?? '200', 1, 60_000),
    budget: values.budget ?? '100ms',
    anyNode: values['any-node'],
    connections: parseInteger('--connections', values.connections ?? '12', 1, 1000),
    peak: values.peak === undefined ? undefined : parseInteger('--peak', values.peak, 100, 10_000_000),
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', 'overload.json')),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
