/** The options of `npm run bench -- scale`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseChoices, parseList, parseInteger } from '../arguments.ts';
import { STRING_OPTION } from '../run-options.ts';

export const PLACEMENTS = ['grown', 'rebalanced', 'regrown'] as const;

export type Placement = (typeof PLACEMENTS)[number];

export interface ScaleOptions {
  /** The ring sizes to measure. The others are reported relative to the first. */
  readonly sizes: readonly number[];
  readonly placements: readonly Placement[];
  readonly pipelines: readonly number[];
  readonly connectionsPerNode: number;
  readonly samples: number;
  readonly seed: number;
  readonly jsonFile: string;
}

export const scaleHelp = `npm run bench -- scale [options]

Counts the messages and syncs for one SET in simulated rings of several sizes. Every node gets the same load from
cluster clients. The counts depend on the options and the code, but not on the machine.

  --nodes LIST       ring sizes; the ratios are over the first (9,30,100)
  --placements LIST  how the ring came about (all):
                       grown       from three nodes, by torc add
                       rebalanced  grown, and then torc rebalance
                       regrown     rebalanced with four fifths of its nodes, and then torc add
  --pipelines LIST   SETs sent before waiting for their replies (1,16)
  --per-node N       connections for each node (16)
  --samples N        pipelines that are measured in each ring (20000)
  --seed N           seed of the simulator (1)
  --json FILE        where the numbers go (build/bench/scale.json)
  --help             this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseScaleOptions(args: readonly string[]): ScaleOptions | undefined {
  const load = {
    nodes: STRING_OPTION,
    placements: STRING_OPTION,
    pipelines: STRING_OPTION,
    'per-node': STRING_OPTION,
    samples: STRING_OPTION,
    seed: STRING_OPTION,
  };
  const { values } = parseArgs({
    args: [...args],
    options: { ...load, json: STRING_OPTION, help: { type: 'boolean', default: false } },
  });
  if (values.help) return undefined;
  return {
    sizes: parseList(values.nodes ?? '9,30,100').map((item) => parseInteger('--nodes', item, 3, 300)),
    placements: parseChoices('--placements', values.placements, PLACEMENTS),
    pipelines: parseList(values.pipelines ?? '1,16').map((item) => parseInteger('--pipelines', item, 1, 100)),
    connectionsPerNode: parseInteger('--per-node', values['per-node'] ?? '16', 1, 1000),
    samples: parseInteger('--samples', values.samples ?? '20000', 100, 1_000_000),
    seed: parseInteger('--seed', values.seed ?? '1', 0, 2 ** 31),
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', 'scale.json')),
  };
}
