/**
 * Whether a member runs already, somewhere else: out of a copy of its directory, or with a list that was changed for
 * one of two. Both would give dots as one actor, and each would take the writes of the other for its own that it has
 * seen. At the same address the port is taken. For another address, the members are asked where they expect this node,
 * and the server there is asked for its name.
 *
 * Not noticed: two that start at the same moment, and a place that nobody who is up knows of.
 */
import { MembershipError } from '@torc/node/membership/enrol';
import { askServer, AskError } from '../net/ask-server.ts';
import type { Endpoint } from '../net/endpoint.ts';
import type { Status } from '../status.ts';
import type { ListedMember } from './peer-list.ts';

const WAIT_MS = 1000;

/** Throws a `MembershipError` that names the other one. */
export async function requireNoTwin(
  clusterId: string,
  own: ListedMember,
  members: readonly ListedMember[],
): Promise<void> {
  const others = members.filter(({ node }) => node !== own.node);
  const statuses = await Promise.all(others.map(({ host, respPort }) => statusAt({ host, port: respPort })));
  const endpoints = new Map<string, Endpoint>();
  for (const status of statuses) {
    const place = status?.ring?.clusterId === clusterId ? status.places?.[own.node] : undefined;
    if (place === undefined || (place.host === own.host && place.respPort === own.respPort)) continue;
    endpoints.set(`${place.host}:${place.respPort}`, { host: place.host, port: place.respPort });
  }
  for (const [where, endpoint] of endpoints) {
    const status = await statusAt(endpoint);
    if (status?.ring?.clusterId !== clusterId || status.ring.node !== own.node) continue;
    throw new MembershipError(
      `${own.node} runs already, at ${where}, as process ${status.processId}: stop that one first. Two of one name would lose writes`,
    );
  }
}

/** `undefined`: nobody is there who tells. */
async function statusAt(endpoint: Endpoint): Promise<Status | undefined> {
  try {
    const answer = await askServer(endpoint, ['TORC.STATUS'], { waitMs: WAIT_MS });
    return answer.startsWith('{') ? (JSON.parse(answer) as Status) : undefined;
  } catch (error) {
    if (error instanceof AskError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}
