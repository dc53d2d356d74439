/** The command line of `npm run bench -- page`. */
import { defineCommand, flag, type OptionsOf } from '../../command-line.ts';
import { integer, listOf } from '../../flag-parsers.ts';
import { outputFlags, roundsFlag, secondsFlag } from '../shared-flags.ts';

export const PAGE_COMMAND = defineCommand({
  name: 'page',
  summary: 'the CPU time that an open live page costs',
  description:
    'Measures the CPU time of a ring of three nodes with 0, 1 and 10 live pages open on the first node, after two ' +
    "rounds of warm-up. Each page is simulated by a reader of the browser's feed.",
  flags: {
    rates: flag('--rates <list>', 'commands per second that the ring serves', listOf(integer(0, 100_000)), '0,1000'),
    rounds: roundsFlag(10),
    seconds: secondsFlag(5),
    ...outputFlags('page'),
  },
});

export type PageBenchOptions = OptionsOf<typeof PAGE_COMMAND>;
