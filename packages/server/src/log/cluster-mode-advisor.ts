/**
 * Some client libraries switch to cluster mode on their own, and then refuse commands that Torc would accept. The
 * server never sees those commands, so it logs the remedy when such a library first names itself.
 */
import type { NodeLog } from './node-log.ts';

const LIBRARIES = [
  // It tries CLUSTER SLOTS, which a standalone node answers too.
  { library: 'rueidis', marker: 'rueidis', affectsStandalone: true },
  // It reads `redis_mode` in INFO. Its default connection name also contains the marker.
  { library: 'StackExchange.Redis', marker: 'SE.Redis', affectsStandalone: false },
];

/** Returns a listener for the names of libraries and connections. It logs each library at most once. */
export function clusterModeAdvisor(log: NodeLog): (name: string, isMember: boolean) => void {
  const unreported = new Set(LIBRARIES);
  return (name, isMember) => {
    for (const one of unreported) {
      if (!name.includes(one.marker) || !(isMember || one.affectsStandalone)) continue;
      unreported.delete(one);
      log.emit('client-detects-cluster', { library: one.library });
    }
  };
}
