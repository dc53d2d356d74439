/** Hosts and ports. A host is a name or an address; an IPv6 address has brackets only in text, before a port. */

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** The local address and port that a client connected to. */
export interface LocalEndpoint extends Endpoint {
  readonly isTls: boolean;
}

/** The address of a member. */
export interface MemberAddress {
  readonly host: string;
  readonly respPort: number;
  readonly peerPort: number;
  /** The member's port for TLS clients. Undefined until the member has announced such a port. */
  readonly tlsPort?: number;
}

/** The value of `--advertise`. Omitted ports default to the listening ports. */
export interface AdvertisedAddress {
  readonly host: string;
  readonly respPort?: number;
  readonly peerPort?: number;
}

/** These patterns tell addresses from host names. They do not validate an address. */
const IPV4_FORM = /^\d+(?:\.\d+){3}$/;
const IPV6_FORM = /^[\da-f]*:[\da-f]*:[\da-f:.]*(?:%.+)?$/i;

/** Whether a valid host is an IP address, and not a name. */
export function isIpAddress(host: string): boolean {
  return IPV4_FORM.test(host) || IPV6_FORM.test(host);
}

/** Formats an endpoint as text, such as `127.0.0.1:7379`, `db1.example.com:7379` or `[::1]:7379`. */
export function endpointText({ host, port }: Endpoint): string {
  return `${IPV6_FORM.test(host) ? `[${host}]` : host}:${port}`;
}
