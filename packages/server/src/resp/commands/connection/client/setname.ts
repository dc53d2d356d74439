/** CLIENT SETNAME name. */
import { isClientName, MOST_NAME_BYTES, BAD_NAME } from '../../../clients/client-name.ts';
import type { Command } from '../../../command.ts';

export const clientSetname: Command = {
  name: 'client|setname',
  writes: false,
  arity: 3,
  flags: ['noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '2.6.9',
  summary: 'Names the connection; an empty name takes it back.',
  complexity: 'O(1)',
  syntax: 'connection-name',
  run(session): void {
    const name = session.text(2, MOST_NAME_BYTES + 1);
    if (!isClientName(name)) return session.reply.error(BAD_NAME);
    session.name = name;
    session.reply.ok();
  },
};
