/** CLIENT SETINFO attribute value: what client libraries say of themselves. */
import { isClientName, MOST_NAME_BYTES } from '../../../clients/client-name.ts';
import type { Command } from '../../../command.ts';

export const clientSetinfo: Command = {
  name: 'client|setinfo',
  writes: false,
  arity: 4,
  flags: ['noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '7.2.0',
  summary: 'Notes the name or the version of the client library.',
  complexity: 'O(1)',
  syntax: '<LIB-NAME libname | LIB-VER libver>',
  run(session): void {
    const { reply } = session;
    const value = session.text(3, MOST_NAME_BYTES + 1);
    const isName = session.isWord(2, 'lib-name');
    if (!isName && !session.isWord(2, 'lib-ver')) return reply.error(`ERR Unrecognized option '${session.text(2)}'`);
    if (!isClientName(value)) {
      return reply.error(`ERR ${session.text(2)} cannot contain spaces, newlines or special characters.`);
    }
    if (isName) session.libraryName = value;
    else session.libraryVersion = value;
    reply.ok();
  },
};
