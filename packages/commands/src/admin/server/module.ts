/** MODULE: supports only LIST, which tools use to detect server features. */
import type { AdminContainerCommand } from '../admin-server.ts';

export const moduleCommand: AdminContainerCommand = {
  name: 'module',
  since: '4.0.0',
  summary: 'Lists server modules. Only the LIST subcommand is supported.',
  helpSince: '5.0.0',
  subcommands: {
    list: {
      flags: ['admin', 'noscript'],
      tips: ['nondeterministic_output_order'],
      summary: 'Returns an empty list: Torc loads no modules.',
      complexity: 'O(N)',
      run: ({ reply }) => reply.array(0),
    },
  },
};
