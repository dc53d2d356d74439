/** The options of `npm run bench -- grow`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseChoices, parseNumber, parseInteger } from '../arguments.ts';
import { STRING_OPTION } from '../run-options.ts';

const FILLS = ['add', 'lost-disk'] as const;
const LOADS = ['idle', 'loaded'] as const;

export interface GrowOptions {
  readonly gigabytes: number;
  readonly valueBytes: number;
  readonly rate: number;
  readonly partitions: number;
  readonly fills: readonly (typeof FILLS)[number][];
  readonly loads: readonly (typeof LOADS)[number][];
  readonly keeps: boolean;
  readonly profileFolder: string | undefined;
  readonly jsonFile: string;
  readonly dataFolder: string;
}

export const growHelp = `npm run bench -- grow [options]

Three nodes are filled with random values, and stopped. For each row their directories are copied by cp, which is timed,
a ring is started on the copies, and a node is filled. How fast is that beside cp, and what do clients notice? In the end
torc verify compares all replicas. The disk needs three times the size of the data.

  --gigabytes N    of tables, on the three disks together (10)
  --value-bytes N  of each value (1000)
  --rate N         requests a second under load, half of them SETs (5000)
  --partitions N   of the ring at first; with fewer than 64 they double during the add (256)
  --fill LIST      add: torc add brings a fourth node; lost-disk: the third starts on an empty directory (add)
  --load LIST      idle, loaded (both)
  --keep           the filled directories stay in --dir, and a later run of the same size begins with them
  --profile FOLDER each node leaves a .cpuprofile there for each thread
  --json FILE      where the numbers go (build/bench/grow.json)
  --dir FOLDER     where the nodes keep their data, on a real disk (build/bench)
  --help           this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseGrowOptions(args: readonly string[]): GrowOptions | undefined {
  const sizes = {
    gigabytes: STRING_OPTION,
    'value-bytes': STRING_OPTION,
    rate: STRING_OPTION,
    partitions: STRING_OPTION,
    fill: STRING_OPTION,
    load: STRING_OPTION,
  };
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args: [...args],
    options: { ...sizes, profile: STRING_OPTION, json: STRING_OPTION, dir: STRING_OPTION, keep: flag, help: flag },
  });
  if (values.help) return undefined;
  return {
    gigabytes: parseNumber('--gigabytes', values.gigabytes ?? '10', 0.01, 1000),
    valueBytes: parseInteger('--value-bytes', values['value-bytes'] ?? '1000', 16, 100_000),
    rate: parseInteger('--rate', values.rate ?? '5000', 100, 1_000_000),
    partitions: parseInteger('--partitions', values.partitions ?? '256', 4, 256),
    fills: parseChoices('--fill', values.fill ?? 'add', FILLS),
    loads: parseChoices('--load', values.load, LOADS),
    keeps: values.keep,
    profileFolder: values.profile === undefined ? undefined : resolve(values.profile),
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', 'grow.json')),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
