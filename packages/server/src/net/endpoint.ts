/** Hosts and ports. A host is a name or an address; an IPv6 address has brackets only in text, before a port. */
import { isIP, isIPv6 } from 'node:net';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** The last label is not a number, so that a mistyped address is no name. */
const HOST_NAME = /^(?:\w[\w-]{0,62}\.)*(?!\d+\.?$)\w[\w-]{0,62}\.?$/;
const LONGEST_NAME = 253;

/** `127.0.0.1:7379`, `db1.example.com:7379`, `[::1]:7379`. */
export function endpointText({ host, port }: Endpoint): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

/** A typed host in its one form: without brackets, in lower case. `undefined`: it is neither a name nor an address. */
export function hostOf(text: string): string | undefined {
  const host = (/^\[(.*:.*)\]$/.exec(text)?.[1] ?? text).toLowerCase();
  // A zone, as in fe80::1%eth0, means nothing on another machine.
  if (isIPv6(host)) return host.includes('%') ? undefined : new URL(`tcp://[${host}]`).hostname.slice(1, -1);
  return isIP(host) !== 0 || (host.length <= LONGEST_NAME && HOST_NAME.test(host)) ? host : undefined;
}

/** Stands for all addresses of the machine: it can be listened on, but not be told to others. */
export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}
