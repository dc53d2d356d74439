/**
 * ROLE says `master` on every node, as INFO and HELLO do: clients and load balancers use them to learn whether a node
 * accepts writes. But Sentinel clients verify the role of a replica, so once they appear it agrees with SENTINEL.
 */
import type { AdminRingAccess } from '../admin-ring.ts';
import type { AdminCall, AdminCommandRow } from '../admin-server.ts';
import { memberEndpointForClient } from '../cluster/client-addresses.ts';
import { type NodeSnapshot, ringSnapshot, type SentinelMinorityPolicy } from '../sentinel/ring-snapshot.ts';

export const role: AdminCommandRow = {
  name: 'role',
  flags: ['noscript', 'loading', 'stale', 'fast'],
  categories: ['admin', 'dangerous'],
  since: '2.8.12',
  summary:
    'Returns `master`, or `slave` on a replica once a client has sent SENTINEL REPLICAS; on the Sentinel port, `sentinel`.',
  run(call): void {
    const { reply, ringHost, server, session } = call;
    if (session.isOnSentinelPort) return reply.value(['sentinel', [server.sentinelName]]);
    if (ringHost === undefined || !followsSentinel(call, ringHost)) return reply.value(['master', 0, []]);
    const master = masterOf(ringHost, server.sentinelMinority);
    if (master === undefined || master.isSelf) return reply.value(['master', 0, []]);
    const { host, port } = memberEndpointForClient(call, ringHost, master.address);
    reply.value(['slave', host, port, master.isDown ? 'connect' : 'connected', 0]);
  },
};

/** A node that the others may have replaced must not call itself the master, so it names one of those instead. */
function masterOf(ringHost: AdminRingAccess, policy: SentinelMinorityPolicy): NodeSnapshot | undefined {
  const { master, nodes } = ringSnapshot(ringHost, policy);
  const mayBeReplaced = policy !== 'serve' && ringHost.ring.sentinelMaster.mayOthersElect;
  return mayBeReplaced && master?.isSelf !== false ? nodes.find(({ isReachable }) => !isReachable) : master;
}

function followsSentinel({ server, session }: AdminCall, { ring: { sentinelMaster } }: AdminRingAccess): boolean {
  // Lettuce sends ROLE only without Sentinel settings, and cannot write unless one of its addresses is a master.
  if (session.libraryName.startsWith('Lettuce')) return false;
  return server.sentinelReplicaRole === 'auto'
    ? sentinelMaster.clients.knowReplicas
    : server.sentinelReplicaRole === 'slave';
}
