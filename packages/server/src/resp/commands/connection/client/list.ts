/** CLIENT LIST [TYPE type] [ID id …]. */
import { clientType, clientLine } from '../../../clients/clients.ts';
import { type Command, SYNTAX_ERROR } from '../../../command.ts';
import type { Int64 } from '../../../values/int64.ts';

export const clientList: Command = {
  name: 'client|list',
  writes: false,
  arity: -2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  tips: ['nondeterministic_output'],
  since: '2.4.0',
  summary: 'Describes the connections, a line each.',
  complexity: 'O(N)',
  syntax: '[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id:integer ...]',
  run(session): void {
    const { args, info, reply } = session;
    let chosen = info.clients();
    if (args.count === 4 && session.isWord(2, 'type')) {
      const type = clientType(session, 3);
      if (type === undefined) return reply.error(`ERR Unknown client type '${session.text(3)}'`);
      if (type !== 'normal') chosen = [];
    } else if (args.count > 3 && session.isWord(2, 'id')) {
      const ids = new Set<Int64>();
      for (let at = 3; at < args.count; at += 1) {
        const id = session.int64(at);
        if (id === undefined) return reply.error('ERR Invalid client ID');
        ids.add(id);
      }
      chosen = chosen.filter((client) => ids.has(client.session.id));
    } else if (args.count !== 2) return reply.error(SYNTAX_ERROR);
    reply.verbatim(chosen.map((facts) => `${clientLine(facts)}\n`).join(''));
  },
};
