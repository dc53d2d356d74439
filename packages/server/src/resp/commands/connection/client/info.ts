/** CLIENT INFO: the line of CLIENT LIST for this connection. */
import { clientLine } from '../../../clients/clients.ts';
import type { Command } from '../../../command.ts';

export const clientInfo: Command = {
  name: 'client|info',
  writes: false,
  arity: 2,
  flags: ['noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  tips: ['nondeterministic_output'],
  since: '6.2.0',
  summary: 'Describes the connection.',
  complexity: 'O(1)',
  syntax: '',
  run(session): void {
    const facts = session.info.clients().find((client) => client.session === session);
    session.reply.verbatim(facts === undefined ? '' : `${clientLine(facts)}\n`);
  },
};
