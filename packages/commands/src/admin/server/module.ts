/** MODULE: supports only LIST, which tools use to detect server features. */
import type { AdminContainer } from '../admin-server.ts';

export const moduleCommand: AdminContainer = {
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
