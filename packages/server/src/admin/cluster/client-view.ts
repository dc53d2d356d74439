/** The addresses that a client is told: those of the kind of port by which it came, so that it keeps to TLS, or to plain. */
import type { Endpoint } from '../../net/endpoint.ts';
import type { MemberAddress } from '../../join/peer-list.ts';
import type { ServerInfo } from '../server-info.ts';
import type { RingHost } from '../ring-host.ts';

interface Client {
  readonly id: number;
  readonly info: ServerInfo;
}

/** The ring, with TLS ports in place of plain ones for a client that came by TLS. */
export function ringFor({ id, info }: Client, host: RingHost): RingHost {
  const own = host.placeOf(host.ring.nameOf(host.ring.actor));
  if (own?.tlsPort === undefined || !info.arrivalOf(id).isTls) return host;
  // A member that has been down since this node started has not told its port: it is taken to be set up alike.
  const shift = own.tlsPort - own.respPort;
  const placeOf = (node: string): MemberAddress | undefined => {
    const place = host.placeOf(node);
    return place && { ...place, respPort: place.tlsPort ?? place.respPort + shift };
  };
  return { ...host, placeOf };
}

/** Of a lone node: the address that it advertises, or else the one that the client has reached. */
export function loneAddressFor({ id, info }: Client): Endpoint {
  const { host, port } = info.arrivalOf(id);
  const { host: told = host, respPort = info.port } = info.advertised ?? {};
  return { host: told, port: port === info.port ? respPort : port };
}

/** The TLS port of a lone node. Where TLS has replaced the plain port, that port's advertised mapping applies. */
export function loneTlsPort({ advertised, port, tlsPort }: ServerInfo): number | undefined {
  return tlsPort === port ? (advertised?.respPort ?? port) : tlsPort;
}
