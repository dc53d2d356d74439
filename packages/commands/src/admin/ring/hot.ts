/** TORC.HOT: the server side of `torc hot`. */
import type { AdminCommandRow } from '../admin-server.ts';
import { hotSpotReport } from '../heat/hot-spot-report.ts';

export const torcHotSpotsCommand: AdminCommandRow = {
  name: 'torc.hot',
  flags: ['admin', 'stale'],
  since: '0.1.0',
  summary: "Returns the partitions and keys most used by this node's clients in the last few seconds, as JSON.",
  complexity: 'O(S) with S slots in use',
  run: (call) => call.reply.verbatim(JSON.stringify(hotSpotReport(call))),
};
