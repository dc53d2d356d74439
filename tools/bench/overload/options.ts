/** The command line of `npm run bench -- overload`. */
import { booleanFlag, defineCommand, flag, optionalFlag, type OptionsOf } from '../../command-line.ts';
import { anyText, decimal, integer } from '../../flag-parsers.ts';
import { outputFlags } from '../shared-flags.ts';

export const OVERLOAD_COMMAND = defineCommand({
  name: 'overload',
  summary: 'goodput and rejections of an overloaded ring',
  description:
    'Three nodes share one core, and the load generator has another (Linux, taskset). The load is an open loop: ' +
    "it sends SETs at a fixed rate to their keys' leaders, regardless of replies. The rate rises until goodput, " +
    'the rate of OK replies within the deadline, reaches its peak. Then a multiple of the peak is offered, and ' +
    'after that half of the peak.',
  flags: {
    seconds: flag('--seconds <n>', 'duration of the overload', integer(1, 3600), '60'),
    times: flag('--times <n>', 'offered load, as a multiple of the peak', decimal(1, 100), '2'),
    deadlineMs: flag('--deadline <ms>', 'deadline of a reply', integer(1, 60_000), '200'),
    budget: flag('--budget <time>', "the nodes' --latency-budget, or off", anyText, '100ms'),
    connections: flag('--connections <n>', 'number of connections', integer(1, 1000), '12'),
    anyNode: booleanFlag('--any-node', 'send keys to any node, so that two of three are forwarded'),
    peak: optionalFlag('--peak <n>', 'the peak in SETs per second; skips the search', integer(100, 10_000_000)),
    ...outputFlags('overload'),
  },
});

export type OverloadOptions = OptionsOf<typeof OVERLOAD_COMMAND>;
