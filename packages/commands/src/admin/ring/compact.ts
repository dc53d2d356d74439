/** TORC.COMPACT: the server side of `torc compact`. */
import { SYNTAX_ERROR } from '../../args.ts';
import type { AdminCommandRow } from '../admin-server.ts';

export const torcCompact: AdminCommandRow = {
  name: 'torc.compact',
  flags: ['admin', 'noscript', 'no_multi'],
  since: '0.1.0',
  summary: 'Starts a full compaction of this node and returns its progress as JSON. STATUS only reports progress.',
  complexity: 'O(N) with N bytes stored, in the background',
  syntax: '[STATUS]',
  comesAfterAll: true,
  run(call): void {
    const { args, node, reply } = call;
    if (args.count > 2 || (args.count === 2 && !call.isWord(1, 'status'))) return reply.error(SYNTAX_ERROR);
    const { manualCompaction } = node.engine;
    if (args.count === 1) manualCompaction.start();
    reply.verbatim(JSON.stringify(manualCompaction.status()));
  },
};
