/** Resolves a member given on the command line, either by name or by the address that was passed to `torc add`. */
import { lookup } from 'node:dns/promises';
import { fallbackOn } from '@torc/base/errors';
import { parseAddress } from '@torc/server/settings/node-address';
import { PeerListError } from '@torc/server/settings/peer-list';
import { type NodeEndpoint, fetchNodeStatus } from '../ask-node.ts';

export const MEMBER_ARGUMENT_HELP = 'name or host:port of the member, as shown by torc status';

/**
 * Returns the name of the member at the address `typed`. If no single member has that address, returns `typed`
 * unchanged, for the ring to validate as a name.
 */
export async function resolveMemberName(endpoint: NodeEndpoint, typed: string): Promise<string> {
  const address = fallbackOn([PeerListError], undefined, () => parseAddress(typed));
  if (address === undefined) return typed;
  const { places = {} } = await fetchNodeStatus(endpoint);
  const atPort = Object.entries(places).filter(([, { respPort, peerPort }]) =>
    [respPort, peerPort].includes(address.respPort),
  );
  const exact = atPort.find(([, { host }]) => host === address.host);
  if (exact !== undefined || atPort.length === 0) return exact?.[0] ?? typed;
  const [wanted = [], ...found] = await Promise.all(
    [address.host, ...atPort.map(([, { host }]) => host)].map(ipAddressesOf),
  );
  const [match, ...others] = atPort.filter((_, at) => found[at]?.some((ip) => wanted.includes(ip)));
  // Accept the match only if it is unique. A DNS name, such as that of a load-balanced service, may resolve to several
  // members.
  return match === undefined || others.length > 0 ? typed : match[0];
}

function ipAddressesOf(host: string): Promise<readonly string[]> {
  return lookup(host, { all: true }).then(
    (all) => all.map(({ address }) => address),
    () => [],
  );
}
