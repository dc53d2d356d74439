/** The command line of `npm run bench -- path`. */
import { booleanFlag, defineCommand, flag, optionalFlag, type OptionsOf } from '../../cli/command-line.ts';
import { anyText, integer, oneOf } from '../../cli/flag-parsers.ts';
import { BASELINE_FLAG, outputFlags, SHARDED_FLAG, TORC_FLAG } from '../shared-flags.ts';

/** A node that found its disk slow while it started needs about 500 fast syncs to leave the thread pool. */
export const DEFAULT_WARM_REQUESTS = 600;

export const PATH_COMMAND = defineCommand({
  name: 'path',
  summary: 'the functions and allocated bytes of one forwarded command',
  description:
    'Counts the distinct functions of Torc that one command runs on the main threads of a ring of three, and the ' +
    "bytes that it allocates. One client waits for each reply, at a node that does not lead its keys. V8's precise " +
    'coverage counts the calls. A function is on the path if it runs at least once for every two requests. The ' +
    "nodes' clocks are almost stopped meanwhile, so the work of timers is left out.",
  flags: {
    command: flag('--command <name>', 'SET or GET', oneOf(['SET', 'GET']), 'SET'),
    level: optionalFlag('--level <level>', "the connection's consistency level (default: the node's)", anyText),
    list: booleanFlag(
      '--list',
      'list the functions by folder and file, with their calls on each node, and the largest allocators',
    ),
    warmRequests: flag(
      '--warm <n>',
      'requests before the bytes are counted; optimized code allocates less',
      integer(0, 1_000_000),
      String(DEFAULT_WARM_REQUESTS),
    ),
    sharded: SHARDED_FLAG,
    torcMain: TORC_FLAG,
    baselineMain: BASELINE_FLAG,
    ...outputFlags('path'),
  },
});

export type PathOptions = OptionsOf<typeof PATH_COMMAND>;
