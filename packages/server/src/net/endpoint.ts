/** Validates and normalizes hosts. A host is a name or an IP address. */
import { isIP, isIPv6 } from 'node:net';

/**
 * Matches a host name. The part after the last dot must not be numeric, so that a mistyped IP address is not accepted
 * as a host name.
 */
const HOST_NAME = /^(?:\w[\w-]{0,62}\.)*(?!\d+\.?$)\w[\w-]{0,62}\.?$/;
const LONGEST_NAME = 253;

/** Normalizes a host to lower case without brackets. Returns `undefined` if it is neither a name nor an address. */
export function normalizeHost(text: string): string | undefined {
  const host = (/^\[(.*:.*)\]$/.exec(text)?.[1] ?? text).toLowerCase();
  // Reject an IPv6 address with a zone id, such as fe80::1%eth0, because the zone id is meaningless on another machine.
  if (isIPv6(host)) return host.includes('%') ? undefined : new URL(`tcp://[${host}]`).hostname.slice(1, -1);
  return isIP(host) !== 0 || (host.length <= LONGEST_NAME && HOST_NAME.test(host)) ? host : undefined;
}

/** Whether the address means all interfaces. It can be bound, but not advertised. */
export function isWildcardAddress(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}
