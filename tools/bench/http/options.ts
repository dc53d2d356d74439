/** The command line of `npm run bench -- http`. */
import { defineCommand, optionalFlag, type OptionsOf } from '../../command-line.ts';
import { absolutePath } from '../../flag-parsers.ts';
import { outputFlags, quickFlag, roundsFlag, secondsFlag } from '../shared-flags.ts';

export const HTTP_COMMAND = defineCommand({
  name: 'http',
  summary: 'a GET over HTTP and over RESP, and the start time with and without HTTP',
  description:
    'Measures the CPU time of a standalone node for a GET over HTTP and over RESP: 100000 keys, 50 connections, ' +
    "no pipelining. HTTP requests have the headers of Node's fetch, with and without a password. Then measures " +
    'the time until a node is ready, with and without --http-port.',
  flags: {
    rounds: roundsFlag(7),
    seconds: secondsFlag(2),
    baseline: optionalFlag('--baseline <file>', 'main file of another Torc, to compare start times', absolutePath),
    quick: quickFlag({ rounds: 1, seconds: 0.3 }),
    ...outputFlags('http'),
  },
  derive: ({ quick }) => ({ warmSeconds: quick ? 0.3 : 5 }),
});

export type HttpBenchOptions = OptionsOf<typeof HTTP_COMMAND>;
