/** The command line of `npm run bench -- engine`. */
import { defineCommand, flag, helpList, type OptionsOf } from '../../cli/command-line.ts';
import { integer, listOf } from '../../cli/flag-parsers.ts';
import { outputFlags, quickFlag, roundsFlag, secondsFlag, subsetFlag } from '../shared-flags.ts';
import { minValueBytes } from './data.ts';
import { storeDescriptions, storeNames } from './stores/names.ts';
import { workloadNames, workloads } from './workloads.ts';

export const ENGINE_COMMAND = defineCommand({
  name: 'engine',
  summary: 'the engine, compared with classic-level, lmdb and better-sqlite3',
  description:
    "Compares Torc's engine with the stores that a Node program would embed instead. Each runs in its own " +
    'process, in alternating rounds. Every value that is read is checked. Rows that fill a store ignore ' +
    '--seconds, and run until all keys are written. The other stores are installed into ~/.cache/torc on first use.',
  flags: {
    rounds: roundsFlag(5),
    seconds: secondsFlag(2),
    keys: flag('--keys <n>', 'keys with values of 100 bytes; fewer for larger values', integer(1000, 1e8), '300000'),
    quick: quickFlag({ rounds: 2, seconds: 0.4, keys: 20_000, values: [100] }),
    values: flag(
      '--values <list>',
      'value sizes in bytes; all rows run at 100, and some at other sizes',
      listOf(integer(minValueBytes, 1024 * 1024)),
      '100,1024,10240',
    ),
    rows: subsetFlag('--rows <list>', 'workloads', workloadNames),
    stores: subsetFlag('--stores <list>', 'stores', storeNames),
    ...outputFlags('engine'),
  },
  footer: [
    helpList('Rows', workloadNames, (name) => workloads[name].about),
    helpList('Stores', storeNames, (name) => storeDescriptions[name]),
  ].join('\n\n'),
});

export type EngineBenchOptions = OptionsOf<typeof ENGINE_COMMAND>;
