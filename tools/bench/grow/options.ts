/** The command line of `npm run bench -- grow`. */
import { defineCommand, flag, type OptionsOf } from '../../command-line.ts';
import { decimal, integer, subsetOf } from '../../flag-parsers.ts';
import { KEEP_FLAG, outputFlags, PROFILE_FLAG, subsetFlag, valueBytesFlag } from '../shared-flags.ts';

export const GROW_COMMAND = defineCommand({
  name: 'grow',
  summary: 'how fast a new node is filled, compared with cp, and what clients notice',
  description:
    'Three nodes are filled with random values, and stopped. For each row, their directories are copied with cp, ' +
    'a ring is started on the copies, and a node is filled. Reports its speed relative to cp, and the latency of ' +
    'clients. At the end, torc verify compares all replicas. The disk needs three times the size of the data.',
  flags: {
    gigabytes: flag('--gigabytes <n>', 'total size of the tables on the three nodes', decimal(0.01, 1000), '10'),
    valueBytes: valueBytesFlag(16, 100_000),
    rate: flag('--rate <n>', 'requests per second under load, half of them SETs', integer(100, 1_000_000), '5000'),
    partitions: flag('--partitions <n>', 'initial partitions; fewer than 64 double in the add', integer(4, 256), '256'),
    fills: flag(
      '--fill <list>',
      'add: torc add brings a fourth node; lost-disk: the third node starts with an empty directory',
      subsetOf(['add', 'lost-disk']),
      'add',
    ),
    loads: subsetFlag('--load <list>', 'client loads', ['idle', 'loaded']),
    keeps: KEEP_FLAG,
    profileFolder: PROFILE_FLAG,
    ...outputFlags('grow'),
  },
});

export type GrowOptions = OptionsOf<typeof GROW_COMMAND>;
