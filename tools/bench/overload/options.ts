/** The command line of `npm run bench -- overload`. */
import { OVERLOAD_WORKLOADS } from '@torc/sim/overload/overload-scenario';
import { defineCommand, flag, type OptionsOf, optionalFlag } from '../../cli/command-line.ts';
import { decimal, integer, oneOf } from '../../cli/flag-parsers.ts';
import { outputFlags, SHARDED_FLAG, TORC_FLAG } from '../shared-flags.ts';

export const OVERLOAD_COMMAND = defineCommand({
  name: 'overload',
  summary: 'the throughput of an overloaded ring, and its recovery',
  description:
    'Measures the capacity of a ring of three, offers a multiple of it, and then half of it. A request of the ' +
    'workload writes is a pipeline of 100 SETs, and one of hot-key is a MULTI that moves a unit from one of many ' +
    'keys to a shared one. No request is retried. Exits with 1 unless the ring has recovered 10 s after the overload.',
  flags: {
    workload: flag('--workload <name>', OVERLOAD_WORKLOADS.join(' or '), oneOf(OVERLOAD_WORKLOADS), 'writes'),
    factor: flag('--factor <n>', 'offered load, as a multiple of the capacity', decimal(1, 100), '2'),
    seconds: flag('--seconds <n>', 'duration of the overload', integer(5, 3600), '60'),
    connections: flag('--connections <n>', 'connections, spread over the nodes', integer(12, 20_000), '1000'),
    restart: optionalFlag('--restart <node>', 'kill and restart this node halfway through', integer(1, 3)),
    sharded: SHARDED_FLAG,
    torc: TORC_FLAG,
    ...outputFlags('overload'),
  },
});

export type OverloadBenchOptions = OptionsOf<typeof OVERLOAD_COMMAND>;
