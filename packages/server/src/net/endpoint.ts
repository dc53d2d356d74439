/** Hosts and ports. A host is a name or an address; an IPv6 address has brackets only in text, before a port. */
import { isIP, isIPv6 } from 'node:net';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/**
 * Matches a host name. The part after the last dot must not be numeric, so that a mistyped IP address is not accepted
 * as a host name.
 */
const HOST_NAME = /^(?:\w[\w-]{0,62}\.)*(?!\d+\.?$)\w[\w-]{0,62}\.?$/;
const LONGEST_NAME = 253;

/** Formats an endpoint as text, such as `127.0.0.1:7379`, `db1.example.com:7379` or `[::1]:7379`. */
export function endpointText({ host, port }: Endpoint): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

/** Normalizes a host to lower case without brackets. Returns `undefined` if it is neither a name nor an address. */
export function normalizeHost(text: string): string | undefined {
  const host = (/^\[(.*:.*)\]$/.exec(text)?.[1] ?? text).toLowerCase();
  // Reject an IPv6 address with a zone id, such as fe80::1%eth0, because the zone id is meaningless on another machine.
  if (isIPv6(host)) return host.includes('%') ? undefined : new URL(`tcp://[${host}]`).hostname.slice(1, -1);
  return isIP(host) !== 0 || (host.length <= LONGEST_NAME && HOST_NAME.test(host)) ? host : undefined;
}

/** Whether the address means all interfaces. It can be bound, but not advertised. */
export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}
