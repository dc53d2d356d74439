/** CLIENT GETNAME. */
import type { Command } from '../../../command.ts';

export const clientGetname: Command = {
  name: 'client|getname',
  writes: false,
  arity: 2,
  flags: ['noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '2.6.9',
  summary: 'Answers the name of the connection.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    const { name, reply } = session;
    if (name === '') reply.null();
    else reply.text(name);
  },
};
