/** TORC.COMPACT: the server side of `torc compact`. */
import { SYNTAX_ERROR } from '../../args.ts';
import type { AdminCall, AdminCommandRow } from '../admin-server.ts';

const OPTIONS = ['status', 'delete-checkpoints', 'delete-salvaged'];

export const torcCompact: AdminCommandRow = {
  name: 'torc.compact',
  flags: ['admin', 'noscript', 'no_multi'],
  since: '0.1.0',
  summary:
    'Starts a full compaction of this node and returns its progress as JSON. STATUS only reports progress. The other options only delete the checkpoints of SAVE, or the files that --salvage kept.',
  complexity: 'O(N) with N bytes stored, in the background',
  syntax: '[STATUS | DELETE-CHECKPOINTS | DELETE-SALVAGED]',
  comesAfterAll: true,
  begin(call) {
    if (hasOption(call, 'delete-checkpoints')) return call.server.saves.deleteAll();
    return hasOption(call, 'delete-salvaged') ? call.server.deleteSalvagedFiles() : undefined;
  },
  run(call): void {
    const { args, node, reply } = call;
    if (args.count > 1 && !OPTIONS.some((option) => hasOption(call, option))) return reply.error(SYNTAX_ERROR);
    const { manualCompaction } = node.engine;
    if (args.count === 1) manualCompaction.start();
    else if (!hasOption(call, 'status')) return reply.ok();
    reply.verbatim(JSON.stringify(manualCompaction.status()));
  },
};

function hasOption(call: AdminCall, option: string): boolean {
  return call.args.count === 2 && call.isWord(1, option);
}
