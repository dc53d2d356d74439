/** The command line of `npm run bench -- search`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { integer } from '../../cli/flag-parsers.ts';
import { outputFlags, quickFlag, secondsFlag, TORC_FLAG } from '../shared-flags.ts';

export const SEARCH_COMMAND = defineCommand({
  name: 'search',
  summary: 'the rate of indexed writes, and the time of searches and of a build, on a standalone node',
  description:
    'Loads hashes with two tags, a number and ten words into an index, and has one client repeat random queries. ' +
    'A hundredth as many hashes have a vector of 1,536 dimensions. Finally a second index is built.',
  flags: {
    documents: flag('--documents <n>', 'number of documents', integer(10_000, 1_000_000_000), '1000000'),
    seconds: secondsFlag(3),
    quick: quickFlag({ documents: 10_000, seconds: 0.2 }),
    torcMain: TORC_FLAG,
    ...outputFlags('search'),
  },
});

export type SearchOptions = OptionsOf<typeof SEARCH_COMMAND>;
