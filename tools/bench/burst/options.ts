/** The command line of `npm run bench -- burst`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { integer, subsetOf } from '../../cli/flag-parsers.ts';
import { outputFlags, TORC_FLAG } from '../shared-flags.ts';

export const BURST_ROWS = ['library', 'own-keys', 'blind', 'watch', 'multi'] as const;

export const BURST_COMMAND = defineCommand({
  name: 'burst',
  summary: 'the rate of conflicting transactions across slots, compared with that of one client',
  description:
    'Several clients start transactions at once that share a counter and a list, on a sharded ring of three. The same ' +
    'transactions also run in sequence, before and after that burst. In "library", they increment the counter and push ' +
    'to the list. In "own-keys", each also increments a key of its own, and in "blind" they read nothing. "watch" is a ' +
    'loop of WATCH, GET and MULTI on one connection for each client, and "multi" a pipeline of MULTI with INCR.',
  flags: {
    rows: flag('--rows <list>', 'workloads', subsetOf(BURST_ROWS), 'library,own-keys,watch'),
    clients: flag('--clients <count>', 'clients, which are spread over the nodes', integer(1, 1000), '4'),
    count: flag('--count <count>', 'transactions of all clients together', integer(1, 4000), '500'),
    torc: TORC_FLAG,
    ...outputFlags('burst'),
  },
});

export type BurstBenchOptions = OptionsOf<typeof BURST_COMMAND>;
