/** READONLY: from now on this node answers reads of keys of which it has a copy, and does not ask their leader. */
import type { Command } from '../../command.ts';

export const readonly: Command = {
  name: 'readonly',
  writes: false,
  arity: 1,
  flags: ['loading', 'stale', 'fast'],
  keys: [0, 0, 0],
  group: 'cluster',
  categories: ['connection'],
  since: '3.0.0',
  summary: 'Lets followers answer reads on a ring: what they answer may be a little old.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    session.readsCopies = true;
    session.reply.ok();
  },
};
