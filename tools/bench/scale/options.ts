/** The command line of `npm run bench -- scale`. */
import { defineCommand, flag, type OptionsOf } from '../../command-line.ts';
import { integer, listOf } from '../../flag-parsers.ts';
import { outputFlags, pipelinesFlag, subsetFlag } from '../shared-flags.ts';

const PLACEMENTS = ['grown', 'rebalanced', 'regrown'] as const;

export type Placement = (typeof PLACEMENTS)[number];

export const SCALE_COMMAND = defineCommand({
  name: 'scale',
  summary: 'messages and syncs per SET in simulated rings of 9, 30 and 100 nodes',
  description:
    'Counts the messages and syncs for one SET in simulated rings of several sizes. Every node gets the same load ' +
    'from cluster clients. The counts depend on the options and the code, but not on the machine.',
  flags: {
    sizes: flag('--nodes <list>', 'ring sizes; ratios are relative to the first', listOf(integer(3, 300)), '9,30,100'),
    placements: subsetFlag('--placements <list>', 'how the ring was built', PLACEMENTS),
    pipelines: pipelinesFlag('1,16', 100),
    connectionsPerNode: flag('--per-node <n>', 'connections to each node', integer(1, 1000), '16'),
    samples: flag('--samples <n>', 'pipelines measured in each ring', integer(100, 1_000_000), '20000'),
    seed: flag('--seed <n>', 'seed of the simulator', integer(0, 2 ** 31), '1'),
    jsonFile: outputFlags('scale').jsonFile,
  },
  footer: `Placements:
  grown       from three nodes, by torc add
  rebalanced  grown, and then torc rebalance
  regrown     rebalanced with four fifths of its nodes, and then torc add`,
});

export type ScaleOptions = OptionsOf<typeof SCALE_COMMAND>;
