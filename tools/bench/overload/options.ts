/** The command line of `npm run bench -- overload`. */
import { OVERLOAD_WORKLOADS } from '@torc/sim/overload/overload-scenario';
import { booleanFlag, defineCommand, flag, type OptionsOf, optionalFlag } from '../../cli/command-line.ts';
import { decimal, integer, listOf, subsetOf } from '../../cli/flag-parsers.ts';
import { outputFlags, SHARDED_FLAG, TORC_FLAG } from '../shared-flags.ts';

export const OVERLOAD_COMMAND = defineCommand({
  name: 'overload',
  summary: 'the throughput of an overloaded ring, and its recovery',
  description:
    'Measures the capacity of a ring of three, offers a multiple of it, and then half of it. A request of the ' +
    'workload writes is a pipeline of 100 SETs. One of hot-key is a MULTI that moves a unit from one of many keys ' +
    'to a shared one. One of job-queue adds a job with a script, and ends when a worker has finished it. One of ' +
    'orders is a MULTI on a shared key, and one of slow-scripts a script with a loop; both fail the run if they start ' +
    'after their client has left. Each ' +
    'workload and layout gets one ring for all its runs. Exits with 1 unless the ring recovers within 10 s, stays ' +
    'within its memory bound, and stores the acknowledged writes. Without a restart or a new node, it must also ' +
    'serve 70 % of its capacity, with no error, election or hint.',
  flags: {
    workloads: flag('--workload <list>', OVERLOAD_WORKLOADS.join(', '), subsetOf(OVERLOAD_WORKLOADS), 'writes'),
    factors: flag('--factor <list>', 'offered loads, as multiples of the capacity', listOf(decimal(1, 100)), '2'),
    seconds: flag('--seconds <n>', 'duration of each overload; 0 for only --restart and --add', integer(0, 3600), '60'),
    warmSeconds: flag(
      '--warm <s>',
      'duration of the warm-up; cold code understates the capacity',
      integer(1, 600),
      '20',
    ),
    connections: flag('--connections <n>', 'connections, spread over the nodes', integer(12, 20_000), '1000'),
    clientTimeoutMs: optionalFlag(
      '--client-timeout <ms>',
      'clients disconnect after this time without a reply, and try again',
      integer(100, 60_000),
    ),
    restart: optionalFlag(
      '--restart <node>',
      'repeat the last factor, and kill and restart this node halfway',
      integer(1, 3),
    ),
    add: optionalFlag('--add <n>', 'repeat the last factor, and add this many nodes halfway', integer(1, 3)),
    grownCapacity: booleanFlag(
      '--grown-capacity',
      'after --add, offer half the capacity of the grown ring, which is measured beforehand on a separate ring',
    ),
    changeSeconds: flag(
      '--change-seconds <n>',
      'duration of the overloads of --restart and --add',
      integer(2, 3600),
      '60',
    ),
    bothLayouts: booleanFlag('--both-layouts', 'run with the default layout, and then with sharded databases'),
    sharded: SHARDED_FLAG,
    torc: TORC_FLAG,
    ...outputFlags('overload'),
  },
});

export type OverloadBenchOptions = OptionsOf<typeof OVERLOAD_COMMAND>;
