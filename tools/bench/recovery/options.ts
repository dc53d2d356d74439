/** The command line of `npm run bench -- recovery`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { decimal, integer } from '../../cli/flag-parsers.ts';
import {
  KEEP_FLAG,
  outputFlags,
  roundsFlag,
  subsetFlag,
  valueBytesFlag,
  TORC_FLAG,
  SHARDED_FLAG,
} from '../shared-flags.ts';

export const RECOVERY_COMMAND = defineCommand({
  name: 'recovery',
  summary: 'how the cost of recovery grows with the data',
  description:
    'Two rings of three nodes are filled with random values: one with 30 MB per node, and a large one. Both are ' +
    'killed under load, in turn, and timed until strict reads work in every partition. Then one node of the large ' +
    'ring is killed, misses writes to 1 % of the keys, and returns after the others have compacted. All bytes ' +
    'that the nodes read are counted, including the scrub and startup (Linux only). At the end, torc verify ' +
    'compares all replicas. The disk needs five times --megabytes.',
  flags: {
    megabytes: flag('--megabytes <n>', 'data on each node of the large ring', decimal(30, 1_000_000), '3000'),
    valueBytes: valueBytesFlag(16, 10_000),
    rewrites: flag('--rewrites <n>', 'writes to each missed key', integer(1, 1000), '4'),
    rounds: roundsFlag(3),
    parts: subsetFlag('--only <list>', 'parts to run; fill only prepares data for --keep', ['fill', 'crash', 'return']),
    torcMain: TORC_FLAG,
    keeps: KEEP_FLAG,
    sharded: SHARDED_FLAG,
    ...outputFlags('recovery'),
  },
});

export type RecoveryOptions = OptionsOf<typeof RECOVERY_COMMAND>;
