/** The command line of `npm run bench -- profile`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { decimal, integer } from '../../cli/flag-parsers.ts';
import { outputFlags, pipelinesFlag, secondsFlag, subsetFlag, SHARDED_FLAG } from '../shared-flags.ts';

const SETUPS = ['lone', 'leader', 'one-node'] as const;

export type Setup = (typeof SETUPS)[number];

export const PROFILE_COMMAND = defineCommand({
  name: 'profile',
  summary: 'where a node and a ring spend their CPU time',
  description:
    'Shows where nodes spend their CPU time under the load of the cluster benchmark, including the kernel and ' +
    'helper threads. Needs Linux and perf (Debian: linux-perf), with permission to sample the kernel.',
  flags: {
    setups: subsetFlag('--setups <list>', 'setups', SETUPS),
    commands: subsetFlag('--commands <list>', 'commands', ['SET', 'GET']),
    pipelines: pipelinesFlag('1,16,100'),
    seconds: secondsFlag(2),
    warmSeconds: flag('--warm <s>', 'duration of the warm-up before each profile', decimal(0.1, 600), '6'),
    functions: flag('--functions <n>', 'also list the n most expensive functions of each row', integer(0, 200), '0'),
    sharded: SHARDED_FLAG,
    ...outputFlags('profile'),
  },
  footer: `Setups:
  lone      a standalone node
  leader    three nodes; clients connect to the leaders of their keys
  one-node  three nodes; all clients connect to the first`,
});

export type ProfileOptions = OptionsOf<typeof PROFILE_COMMAND>;
