/** The command line of `npm run bench -- return`. */
import { defineCommand, flag, type OptionsOf } from '../../command-line.ts';
import { integer } from '../../flag-parsers.ts';
import { outputFlags } from '../shared-flags.ts';

export const RETURN_COMMAND = defineCommand({
  name: 'return',
  summary: 'how long a node takes to catch up on missed writes, and what clients notice',
  description:
    'Three nodes are filled with keys. One is killed, misses writes, and is restarted. Reports the time until it ' +
    "has caught up, and the latency of the other nodes' clients meanwhile. At the end, torc verify compares all " +
    'replicas.',
  flags: {
    keys: flag('--keys <n>', 'number of keys, with values of 100 bytes', integer(1000, 10_000_000), '1000000'),
    missed: flag('--missed <n>', 'keys written while the node is down', integer(1, 10_000_000), '100000'),
    rate: flag('--rate <n>', 'SETs per second of the measured clients', integer(100, 1_000_000), '1000'),
    ...outputFlags('return'),
  },
});

export type CatchUpBenchOptions = OptionsOf<typeof RETURN_COMMAND>;
