/** The command line of `npm run bench -- open`. */
import { defineCommand, flag, optionalFlag, type OptionsOf } from '../../command-line.ts';
import { decimal, integer } from '../../flag-parsers.ts';
import { outputFlags, quickFlag } from '../shared-flags.ts';
import { minValueBytes } from '../engine/data.ts';

const MIB = 1024 * 1024;

export const OPEN_COMMAND = defineCommand({
  name: 'open',
  summary: 'opening a large store after a clean stop and after kill -9; its memory and amplification',
  description:
    'Measures one large store: the time to open it after a clean stop and after kill -9, its memory throughout, ' +
    'and the cost of random overwrites when the data are ten times the memory.',
  flags: {
    keys: flag('--keys <n>', 'number of keys', integer(1000, 1e9), '5000000'),
    valueBytes: flag('--value <bytes>', 'size of one value', integer(minValueBytes, MIB), '100'),
    budgetMiB: flag('--budget <mib>', "Torc's memory budget", integer(1, 1024 * 1024), '256'),
    seconds: flag('--seconds <s>', 'duration of the random reads after each opening', decimal(0.1, 3600), '10'),
    overwrites: optionalFlag('--overwrites <n>', 'random overwrites at the end (default: --keys)', integer(1, 1e9)),
    quick: quickFlag({ keys: 50_000, seconds: 1 }),
    ...outputFlags('open'),
  },
  derive: ({ keys, budgetMiB, overwrites = keys }) => ({ budgetBytes: budgetMiB * MIB, overwrites }),
});

export type OpenBenchOptions = OptionsOf<typeof OPEN_COMMAND>;
