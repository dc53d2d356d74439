/** The command line of `npm run bench -- cross-slot`. */
import { defineCommand, type OptionsOf } from '../../cli/command-line.ts';
import { outputFlags, PROFILE_FLAG, quickFlag, roundsFlag, secondsFlag, subsetFlag } from '../shared-flags.ts';

export const CROSS_SLOT_ROWS = ['rename', 'transfer', 'hot-1', 'hot-10', 'hot-50'] as const;

export const CROSS_SLOT_COMMAND = defineCommand({
  name: 'cross-slot',
  summary: 'the cost of commands across slots, compared with SET',
  description:
    'Runs commands across slots on a sharded ring of three, in rounds that alternate with SET from as many clients. ' +
    'In "rename", one client renames a string. In "transfer", 50 clients send MULTI with DECRBY and INCRBY of two ' +
    'among a million keys. In "hot-N", N clients do so among ten keys. The clients are spread over the nodes, and ' +
    'any error ends the run. Last, it measures how long a backup pauses such commands.',
  flags: {
    rows: subsetFlag('--rows <list>', 'workloads', CROSS_SLOT_ROWS),
    rounds: roundsFlag(5),
    seconds: secondsFlag(2),
    quick: quickFlag({ rounds: 1, seconds: 0.3 }),
    profileFolder: PROFILE_FLAG,
    ...outputFlags('cross-slot'),
  },
  derive: (values) => ({ warmSeconds: values.quick ? 0.3 : 20 }),
});

export type CrossSlotBenchOptions = OptionsOf<typeof CROSS_SLOT_COMMAND>;
