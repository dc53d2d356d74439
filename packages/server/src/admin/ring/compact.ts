/** TORC.COMPACT: one node's side of `torc compact`. */
import { SYNTAX_ERROR } from '@torc/commands/command';
import type { Row } from '@torc/commands/table/row';

export const torcCompact: Row = {
  name: 'torc.compact',
  flags: ['admin', 'noscript', 'no_multi'],
  since: '0.1.0',
  summary: 'Starts a full compaction of this node in the background, or with STATUS only reports on it, as JSON.',
  complexity: 'O(N) with N bytes stored, in the background',
  syntax: '[STATUS]',
  comesAfterAll: true,
  run(session): void {
    const { args, node, reply } = session;
    if (args.count > 2 || (args.count === 2 && !session.isWord(1, 'status'))) return reply.error(SYNTAX_ERROR);
    const { manualCompaction } = node.engine;
    if (args.count === 1) manualCompaction.start();
    reply.verbatim(JSON.stringify(manualCompaction.status()));
  },
};
