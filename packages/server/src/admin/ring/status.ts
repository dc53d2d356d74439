/** TORC.STATUS: this node, and the ring as it sees it, as JSON. */
import { statusOf } from '../info/status.ts';
import { ringFor } from '../cluster/client-view.ts';
import type { Row } from '@torc/commands/table/row';

export const torcStatus: Row = {
  name: 'torc.status',
  flags: ['stale'],
  since: '0.1.0',
  summary: 'Returns the status of this node and its view of the ring, as JSON.',
  complexity: 'O(M) with M members',
  run(session): void {
    const { reply, node, info, host } = session;
    reply.verbatim(JSON.stringify(statusOf(node, info, host && ringFor(session, host))));
  },
};
