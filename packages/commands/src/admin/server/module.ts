/** MODULE: supports only LIST, which tools use to detect server features. */
import type { AdminContainerCommand } from '../admin-server.ts';
import { BUILT_IN_MODULES } from '../built-in-modules.ts';

export const moduleCommand: AdminContainerCommand = {
  name: 'module',
  since: '4.0.0',
  summary: 'Lists server modules. Only the LIST subcommand is supported.',
  helpSince: '5.0.0',
  subcommands: {
    list: {
      flags: ['admin', 'noscript'],
      tips: ['nondeterministic_output_order'],
      summary: 'Lists the modules of Redis whose commands Torc has built in.',
      complexity: 'O(N)',
      run: ({ reply }) => reply.value(BUILT_IN_MODULES.map((module) => ({ ...module, path: '', args: [] }))),
    },
  },
};
