/** The command line of `npm run bench -- library`. */
import { defineCommand, type OptionsOf } from '../../cli/command-line.ts';
import { outputFlags, quickFlag, roundsFlag, secondsFlag } from '../shared-flags.ts';

export const LIBRARY_COMMAND = defineCommand({
  name: 'library',
  summary: "the library's typed get and put, compared with ioredis and JSON",
  description:
    'Reads and writes JSON objects of about 150 bytes on one standalone node, with 1 and 50 concurrent calls on one ' +
    'connection. A JSON view of connect() is compared with ioredis plus JSON.parse and JSON.stringify, both with ' +
    'their defaults and without a schema.',
  flags: {
    rounds: roundsFlag(15),
    seconds: secondsFlag(0.3),
    quick: quickFlag({ rounds: 1, seconds: 0.1 }),
    ...outputFlags('library'),
  },
  derive: (values) => ({ warmSeconds: values.quick ? 0.1 : 2 }),
});

export type LibraryBenchOptions = OptionsOf<typeof LIBRARY_COMMAND>;
