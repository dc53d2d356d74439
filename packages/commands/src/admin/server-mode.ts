/** The kind of server that a client is told it has reached, in INFO and HELLO. Some clients adapt to it. */
import type { AdminCall } from './admin-server.ts';

export type ServerMode = 'standalone' | 'cluster' | 'sentinel';

export function serverMode({ ringHost, server, session }: AdminCall): ServerMode {
  if (session.isOnSentinelPort) return 'sentinel';
  return ringHost !== undefined && server.clusterEnabled ? 'cluster' : 'standalone';
}
