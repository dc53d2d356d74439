/**
 * ROLE: `master`, as in INFO, because every node accepts writes and has no replicas in Redis's sense. Sentinel clients
 * check this after they connect, so it must also hold on a node that another node has named as the master.
 */
import type { AdminCommandRow } from '../admin-server.ts';

export const role: AdminCommandRow = {
  name: 'role',
  flags: ['noscript', 'loading', 'stale', 'fast'],
  categories: ['admin', 'dangerous'],
  since: '2.8.12',
  summary: 'Returns `master`, on every node; on the Sentinel port, `sentinel`.',
  run: ({ reply, server, session }) =>
    reply.value(session.isOnSentinelPort ? ['sentinel', [server.sentinelName]] : ['master', 0, []]),
};
