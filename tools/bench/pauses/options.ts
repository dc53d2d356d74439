/** The options of `npm run bench -- pauses`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseNumber, parseInteger } from '../arguments.ts';
import { STRING_OPTION } from '../run-options.ts';

export interface PausesOptions {
  readonly minutes: number;
  /** Maximum number of SETs per second. The same limit applies to GETs. */
  readonly rate: number | undefined;
  readonly keys: number;
  readonly pipeline: number;
  readonly connections: number;
  readonly profileFolder: string | undefined;
  readonly usesPerf: boolean;
  readonly jsonFile: string;
  readonly dataFolder: string;
}

export const pausesHelp = `npm run bench -- pauses [options]

Three nodes are filled with keys. Then half of the connections overwrite them and half read them, as fast as the ring
answers, so that memtables are flushed and tables compacted. Every 45 s all replicas are compared by Merkle trees.
Reports each node's longest garbage collection and the longest stalls of its event loop, with waits for a processor and
for the disk set apart. Needs Linux.

  --minutes M       length of the load (10)
  --rate N          at most so many SETs a second, and as many GETs: for machines with fewer cores than busy threads
  --keys N          so many, with values of 100 bytes (1000000)
  --pipeline N      commands sent before waiting for their replies (16)
  --connections N   so many (50)
  --profile FOLDER  each node writes a .cpuprofile there when it stops
  --perf            sample the event loops with perf (Debian: linux-perf): names the functions in each stall, and sets
                    apart the time in which a hypervisor stopped the processor without saying so
  --json FILE       where the numbers go (build/bench/pauses.json)
  --dir FOLDER      where the nodes keep their data, on a real disk (build/bench)
  --help            this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parsePausesOptions(args: readonly string[]): PausesOptions | undefined {
  const load = {
    minutes: STRING_OPTION,
    rate: STRING_OPTION,
    keys: STRING_OPTION,
    pipeline: STRING_OPTION,
    connections: STRING_OPTION,
  };
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args: [...args],
    options: { ...load, profile: STRING_OPTION, perf: flag, json: STRING_OPTION, dir: STRING_OPTION, help: flag },
  });
  if (values.help) return undefined;
  return {
    minutes: parseNumber('--minutes', values.minutes ?? '10', 0.1, 120),
    rate: values.rate === undefined ? undefined : parseInteger('--rate', values.rate, 1000, 10_000_000),
    keys: parseInteger('--keys', values.keys ?? '1000000', 1000, 10_000_000),
    pipeline: parseInteger('--pipeline', values.pipeline ?? '16', 1, 1000),
    connections: parseInteger('--connections', values.connections ?? '50', 2, 1000),
    profileFolder: values.profile === undefined ? undefined : resolve(values.profile),
    usesPerf: values.perf,
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', 'pauses.json')),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
