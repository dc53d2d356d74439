/** The command line of `npm run bench -- failover`. */
import { defineCommand, flag, type OptionsOf } from '../../cli/command-line.ts';
import { integer } from '../../cli/flag-parsers.ts';
import { outputFlags, SHARDED_FLAG, TORC_FLAG } from '../shared-flags.ts';

export const FAILOVER_COMMAND = defineCommand({
  name: 'failover',
  summary: 'how long clients wait when the leader of their keys is killed',
  description:
    'Each client increments its own key on a ring of three, one INCR at a time. The node that leads most of the ' +
    'keys is killed (SIGKILL) while the clients use the other two, and is restarted. Reports the longest wait for ' +
    'a reply. At the end, each counter must equal the number of acknowledged increments.',
  flags: {
    kills: flag('--kills <n>', 'number of kills', integer(1, 10_000), '50'),
    clients: flag('--clients <n>', 'number of clients', integer(1, 1000), '12'),
    transfers: flag('--transfers <n>', 'commands across slots to run before the first kill', integer(0), '0'),
    sharded: SHARDED_FLAG,
    torc: TORC_FLAG,
    ...outputFlags('failover'),
  },
});

export type FailoverBenchOptions = OptionsOf<typeof FAILOVER_COMMAND>;
