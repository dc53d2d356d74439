/** A node's own entry in a list of members, from its settings. */
import { hostname } from 'node:os';
import { endpointText } from '@torc/base/address';
import type { OwnAddress } from './own-address.ts';
import { type PeerListEntry, memberText, parseMember, PEER_PORT_OFFSET, PeerListError } from './peer-list.ts';

export type OwnNameLocationAndWeight = Partial<Pick<PeerListEntry, 'node' | 'dc' | 'rack' | 'hostLabel' | 'weight'>>;

/** Builds this node's entry for a member list. Throws a `PeerListError` for an invalid name or weight. */
export function ownMemberEntry(
  own: OwnNameLocationAndWeight,
  { advertised: { host, respPort, peerPort } }: OwnAddress,
): PeerListEntry {
  const node = own.node ?? `${hostname().replaceAll(/[^\w.-]/g, '-')}-${respPort}`;
  const usual = parseMember(`${node}=${endpointText({ host, port: peerPort })}/resp=${respPort}`);
  return parseMember(memberText({ ...usual, ...own }));
}

/** The default peer port for a client port. Throws a `PeerListError` if it would be out of range. */
export function defaultPeerPort(port: number): number {
  if (port + PEER_PORT_OFFSET <= 65_535) return port + PEER_PORT_OFFSET;
  throw new PeerListError(
    `the default peer port (${port} + ${PEER_PORT_OFFSET}) is above 65535: use a lower --port, or set --peer-port`,
  );
}
