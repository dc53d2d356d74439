/** TORC.STATUS: this node's state and its view of the ring, as JSON. */
import { ringHostForClient } from '../cluster/client-addresses.ts';
import { statusOf } from '../info/status.ts';
import type { AdminRow } from '../server-info.ts';

export const torcStatus: AdminRow = {
  name: 'torc.status',
  flags: ['stale'],
  since: '0.1.0',
  summary: 'Returns the status of this node and its view of the ring, as JSON.',
  complexity: 'O(M) with M members',
  run(call): void {
    const { reply, node, server, ringHost: host } = call;
    reply.verbatim(JSON.stringify(statusOf(node, server, host && ringHostForClient(call, host))));
  },
};
