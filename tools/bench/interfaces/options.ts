/** The command line of `npm run bench -- interfaces`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { integer } from '../../cli/flag-parsers.ts';
import { outputFlags, quickFlag, roundsFlag, subsetFlag } from '../shared-flags.ts';

export const INTERFACES_COMMAND = defineCommand({
  name: 'interfaces',
  summary: 'HTTP and the bulk commands of the command line, compared with the same work in RESP',
  description:
    'Does each job on one standalone node twice: through HTTP or the command line, and through ioredis. "http" uses ' +
    'node:http with 16 connections. The time of a command includes the start of its process.',
  flags: {
    rows: subsetFlag('--rows <list>', 'interfaces', ['http', 'command-line']),
    keys: flag('--keys <n>', 'keys of 100 bytes for the command line', integer(1000, 10_000_000), '200000'),
    rounds: roundsFlag(5),
    quick: quickFlag({ rounds: 1 }),
    ...outputFlags('interfaces'),
  },
});

export type InterfacesBenchOptions = OptionsOf<typeof INTERFACES_COMMAND>;
