/** Collects the status of every member of a ring over RESP. */
import type { Credentials } from '@torc/client/connection/setup';
import type { NodeStatusWithClockOffset, ClusterView } from '@torc/server/health/cluster-view';
import { AskError } from '@torc/server/net/ask-server';
import { fetchNodeStatus } from '../ask-node.ts';

/** Requests the status of all other members. Returns `undefined` for a standalone node. */
export async function fetchClusterView(
  status: NodeStatusWithClockOffset,
  credentials: Credentials,
): Promise<ClusterView | undefined> {
  const { ring, places = {} } = status;
  if (ring === undefined) return undefined;
  const asked = ring.members.map(async ({ node }): Promise<[string, NodeStatusWithClockOffset | AskError]> => {
    const place = places[node];
    if (node === ring.node) return [node, status];
    if (place === undefined) return [node, new AskError('its address is not known')];
    try {
      return [node, await fetchNodeStatus({ host: place.host, port: place.respPort, credentials })];
    } catch (error) {
      if (!(error instanceof AskError)) throw error;
      return [node, error];
    }
  });
  return { ring, places, answers: new Map(await Promise.all(asked)) };
}
