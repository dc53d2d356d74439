/** The command line of `npm run bench -- backup`. */
import { defineCommand, flag, optionalFlag, type OptionsOf } from '../../command-line.ts';
import { absolutePath, integer } from '../../flag-parsers.ts';
import { outputFlags, quickFlag, roundsFlag, valueBytesFlag } from '../shared-flags.ts';

export const BACKUP_COMMAND = defineCommand({
  name: 'backup',
  summary: 'a full backup compared with cp, and the size of an incremental one',
  description:
    'Loads strings, half of whose bytes are random, and compares the time of a full backup into a directory with ' +
    "cp and sync of one node's data. Then overwrites a random 1 % of the keys, and counts the bytes that an " +
    'incremental backup transfers and stores.',
  flags: {
    megabytes: flag('--megabytes <n>', 'total size of the values', integer(1, 1_000_000), '5000'),
    valueBytes: valueBytesFlag(2, 100_000),
    nodes: flag('--nodes <n>', '1 for a standalone node, or the size of a ring', integer(1, 3), '3'),
    rounds: roundsFlag(3),
    keptFolder: optionalFlag('--keep <folder>', "keep the nodes' data there, for later runs", absolutePath),
    quick: quickFlag({ megabytes: 50 }),
    ...outputFlags('backup'),
  },
});

export type BackupBenchOptions = OptionsOf<typeof BACKUP_COMMAND>;
