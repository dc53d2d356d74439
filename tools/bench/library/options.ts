/** The command line of `npm run bench -- library`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { integer } from '../../cli/flag-parsers.ts';
import { outputFlags, quickFlag, roundsFlag, secondsFlag, subsetFlag } from '../shared-flags.ts';

export const LIBRARY_COMMAND = defineCommand({
  name: 'library',
  summary: "the library's typed get and put, compared with ioredis, and its transactions on a busy key",
  description:
    '"values" reads and writes JSON objects of about 150 bytes on one standalone node, with 1 and 50 concurrent ' +
    'calls on one connection. A JSON view of connect() is compared with ioredis plus JSON.parse and JSON.stringify, ' +
    'both with their defaults and without a schema. In "buyers", concurrent transactions each check and lower the ' +
    'stock of one product and write an order, on a ring of three with each layout.',
  flags: {
    rows: subsetFlag('--rows <list>', 'workloads', ['values', 'buyers']),
    buyers: flag('--buyers <n>', 'concurrent transactions', integer(1, 65_536), '500'),
    rounds: roundsFlag(15),
    seconds: secondsFlag(0.3),
    quick: quickFlag({ rounds: 1, seconds: 0.1 }),
    ...outputFlags('library'),
  },
  derive: (values) => ({ warmSeconds: values.quick ? 0.1 : 2 }),
});

export type LibraryBenchOptions = OptionsOf<typeof LIBRARY_COMMAND>;
