/** MODULE: only LIST, which tools send to find out what a server can do. */
import type { Container } from '@torc/commands/table/row';

export const moduleCommand: Container = {
  name: 'module',
  since: '4.0.0',
  summary: 'Accepts only LIST.',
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
