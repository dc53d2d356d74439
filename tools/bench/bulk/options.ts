/** The command line of `npm run bench -- bulk`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { decimal, listOf } from '../../cli/flag-parsers.ts';
import { outputFlags, PROFILE_FLAG, roundsFlag, secondsFlag, subsetFlag, TORC_FLAG } from '../shared-flags.ts';

export const BULK_ROWS = ['multi', 'tags', 'brpop', 'jobs', 'add-bulk', 'counter', 'sintercard', 'rename'] as const;

export const BULK_COMMAND = defineCommand({
  name: 'bulk',
  summary: 'the cost of bulk work in a sharded database, compared with an unsharded one',
  description:
    "Runs each workload on two rings of three, one of them sharded, and reports the nodes' CPU time. A bystander " +
    'writes ten times a second, to the set of the workload if it has one. At scale 1, "multi" is a MULTI with an ' +
    'INCR on each of 10,000 keys. In "tags", a script deletes the 3,000 keys that a set names. In "brpop", 50 idle ' +
    'workers wait for 30 queues, with a timeout of 1 s. "jobs" runs BullMQ without a hash tag, and "add-bulk" adds ' +
    '1,000 jobs in one call. In "counter", 200 transactions of the library share a counter. "sintercard" intersects ' +
    '4,096 members with a set of 24 MiB, and "rename" renames that set, which is refused above 20 MiB when sharded. ' +
    'The first round only warms the nodes up, but its errors count. "multi" reaches the limit of 65,536 keys at ' +
    'scale 6.5536, and "tags" at 21.8447.',
  flags: {
    rows: subsetFlag('--rows <list>', 'workloads', BULK_ROWS),
    scales: flag('--scale <list>', 'factors for the size of each workload', listOf(decimal(0.01, 100)), '1'),
    rounds: roundsFlag(3),
    seconds: secondsFlag(3),
    torc: TORC_FLAG,
    profileFolder: PROFILE_FLAG,
    ...outputFlags('bulk'),
  },
});

export type BulkBenchOptions = OptionsOf<typeof BULK_COMMAND>;
