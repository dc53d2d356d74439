/** Parses and formats node addresses: `host:port`, or `host:port@peer-port` as in Redis Cluster. */
import { type AdvertisedAddress, endpointText, type MemberAddress } from '@torc/base/address';
import { normalizeHost, isWildcardAddress } from '../net/endpoint.ts';
import { PEER_PORT_OFFSET, PeerListError } from './peer-list.ts';

const ADDRESS = /^(\[[^\]]+\]|[^:@]+)(?::(\d{1,5})(?:@(\d{1,5}))?)?$/;

/**
 * Parses the value of `--advertise`: `host`, `host:port` or `host:port@peer-port`. Throws a `PeerListError` if it is
 * invalid.
 */
export function parseAdvertisedAddress(text: string): AdvertisedAddress {
  // An IPv6 address without a port needs no brackets.
  const [, typed = text, ...ports] = ADDRESS.exec(text) ?? [];
  const host = normalizeHost(typed);
  const [respPort, peerPort] = ports.map((port: string | undefined) => (port === undefined ? port : Number(port)));
  if (host === undefined || ![respPort ?? 1, peerPort ?? 1].every(isPort)) throw notAnAddress(text);
  if (isWildcardAddress(host))
    throw new PeerListError(`cannot advertise the wildcard address ${host}: use a host name or a specific address`);
  return { host, ...(respPort && { respPort }), ...(peerPort && { peerPort }) };
}

/** Like `parseAdvertisedAddress`, but the RESP port is required. Throws a `PeerListError`. */
export function parseAddress(text: string): MemberAddress {
  const { host, respPort, peerPort } = parseAdvertisedAddress(text);
  if (respPort === undefined) throw notAnAddress(text);
  return { host, respPort, peerPort: peerPort ?? respPort + PEER_PORT_OFFSET };
}

/** The form that `parseAddress` reads. */
export function addressText({ host, respPort, peerPort }: MemberAddress): string {
  return `${endpointText({ host, port: respPort })}${peerPort === respPort + PEER_PORT_OFFSET ? '' : `@${peerPort}`}`;
}

export function isPort(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= 65_535;
}

function notAnAddress(text: string): PeerListError {
  return new PeerListError(
    `"${text}" is not an address: use host:port, as in 127.0.0.1:7379, db1.example.com:7379 or [::1]:7379`,
  );
}
