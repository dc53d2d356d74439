/** CLIENT PAUSE milliseconds [WRITE | ALL]. */
import type { Command } from '../../../command.ts';
import { clampToSafe } from '../../../values/int64.ts';

export const clientPause: Command = {
  name: 'client|pause',
  writes: false,
  arity: -3,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  keys: [0, 0, 0],
  group: 'connection',
  categories: ['connection'],
  since: '2.9.50',
  summary: 'Lets commands of all clients wait.',
  complexity: 'O(1)',
  syntax: 'timeout:integer [WRITE | ALL]',
  run(session): void {
    const { args, info, reply } = session;
    let writesOnly = false;
    if (args.count > 3) {
      writesOnly = session.isWord(3, 'write');
      if (!writesOnly && !session.isWord(3, 'all')) {
        return reply.error('ERR CLIENT PAUSE mode must be WRITE or ALL');
      }
    }
    const forMs = session.int64(2);
    if (forMs === undefined) return reply.error('ERR timeout is not an integer or out of range');
    if (forMs < 0) return reply.error('ERR timeout is negative');
    info.pauses.pause(clampToSafe(forMs), writesOnly);
    reply.ok();
  },
};
