/** TORC.STATUS: this node, and the ring as it sees it, as JSON. */
import { statusOf } from '../../info/status.ts';
import type { Row } from '../../table/row.ts';

export const torcStatus: Row = {
  name: 'torc.status',
  flags: ['stale'],
  since: '0.1.0',
  summary: 'Returns the status of this node and its view of the ring, as JSON.',
  complexity: 'O(M) with M members',
  run({ reply, node, info, host }): void {
    reply.verbatim(JSON.stringify(statusOf(node, info, host)));
  },
};
