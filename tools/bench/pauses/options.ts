/** The command line of `npm run bench -- pauses`. */
import { booleanFlag, defineCommand, flag, optionalFlag, type OptionsOf } from '../../command-line.ts';
import { decimal, integer } from '../../flag-parsers.ts';
import { outputFlags, PROFILE_FLAG } from '../shared-flags.ts';

export const PAUSES_COMMAND = defineCommand({
  name: 'pauses',
  summary: 'garbage collections and event-loop stalls in a ring under load',
  description:
    'Three nodes are filled with keys. Then half of the connections overwrite them and half read them, as fast as ' +
    'the ring answers, so that memtables are flushed and tables compacted. Every 45 s all replicas are compared ' +
    "by Merkle trees. Reports each node's longest garbage collection and the longest stalls of its event loop, " +
    'and separates waits for a CPU and for the disk. Needs Linux.',
  flags: {
    minutes: flag('--minutes <m>', 'duration of the load', decimal(0.1, 120), '10'),
    rate: optionalFlag(
      '--rate <n>',
      'maximum SETs per second, and as many GETs; for machines with fewer cores than busy threads',
      integer(1000, 10_000_000),
    ),
    keys: flag('--keys <n>', 'number of keys, with values of 100 bytes', integer(1000, 10_000_000), '1000000'),
    pipeline: flag('--pipeline <n>', 'pipeline depth', integer(1, 1000), '16'),
    connections: flag('--connections <n>', 'number of connections', integer(2, 1000), '50'),
    profileFolder: PROFILE_FLAG,
    usesPerf: booleanFlag(
      '--perf',
      'sample the event loops with perf (Debian: linux-perf), to name the functions in each stall and to separate ' +
        'unreported steal time',
    ),
    ...outputFlags('pauses'),
  },
});

export type PausesOptions = OptionsOf<typeof PAUSES_COMMAND>;
