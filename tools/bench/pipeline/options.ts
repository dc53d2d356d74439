/** The command line of `npm run bench -- pipeline`. */
import { defineCommand, flag, type OptionsOf } from '../../command-line.ts';
import { integer } from '../../flag-parsers.ts';
import { outputFlags, roundsFlag, secondsFlag } from '../shared-flags.ts';

export const PIPELINE_COMMAND = defineCommand({
  name: 'pipeline',
  summary: 'a pipeline on one key through a follower, compared with the leader',
  description:
    'Times a pipeline of RPUSH commands to one list through each node of a ring of three, in both layouts. One ' +
    'client sends one pipeline at a time, to the nodes in turn. The fastest node is normally the leader.',
  flags: {
    length: flag('--length <n>', 'commands in a pipeline', integer(1, 100_000), '150'),
    rounds: roundsFlag(5),
    seconds: secondsFlag(2),
    ...outputFlags('pipeline'),
  },
});

export type PipelineBenchOptions = OptionsOf<typeof PIPELINE_COMMAND>;
