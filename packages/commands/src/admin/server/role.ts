/**
 * ROLE agrees with SENTINEL, because Sentinel clients verify the role of each node that they connect to. INFO and HELLO
 * say `master` on every node: other clients and load balancers use those to learn whether a node accepts writes.
 */
import type { AdminCommandRow } from '../admin-server.ts';
import { memberEndpointForClient } from '../cluster/client-addresses.ts';
import { ringSnapshot } from '../sentinel/ring-snapshot.ts';

export const role: AdminCommandRow = {
  name: 'role',
  flags: ['noscript', 'loading', 'stale', 'fast'],
  categories: ['admin', 'dangerous'],
  since: '2.8.12',
  summary: 'Returns `master` or `slave`, as SENTINEL describes this node; on the Sentinel port, `sentinel`.',
  run(call): void {
    const { reply, ringHost, server, session } = call;
    if (session.isOnSentinelPort) return reply.value(['sentinel', [server.sentinelName]]);
    // Lettuce sends ROLE only without Sentinel settings, and cannot write unless one of its addresses is a master.
    if (session.libraryName.startsWith('Lettuce')) return reply.value(['master', 0, []]);
    // A member of 0.3 may name any node as the master.
    if (ringHost === undefined || ringHost.ring.sentinelMaster.usesLegacyRule) return reply.value(['master', 0, []]);
    const { master } = ringSnapshot(ringHost, server.sentinelMinority);
    if (master === undefined || master.isSelf) return reply.value(['master', 0, []]);
    const { host, port } = memberEndpointForClient(call, ringHost, master.address);
    reply.value(['slave', host, port, master.isDown ? 'connect' : 'connected', 0]);
  },
};
