/** The addresses that a client is told: those of the kind of port by which it came, so that it keeps to TLS, or to plain. */
import type { Session } from '@torc/commands/session';
import type { MemberAddress } from '../../join/peer-list.ts';
import type { Endpoint } from '../../net/endpoint.ts';
import type { RingHost } from '../ring-host.ts';
import type { AdminCall, ServerInfo } from '../server-info.ts';

/** The ring, with TLS ports in place of plain ones for a client that came by TLS. */
export function ringFor({ server, session: { id } }: AdminCall, host: RingHost): RingHost {
  const own = host.placeOf(host.ring.nameOf(host.ring.actor));
  if (own?.tlsPort === undefined || !server.arrivalOf(id).isTls) return host;
  // A member that has been down since this node started has not told its port: it is taken to be set up alike.
  const shift = own.tlsPort - own.respPort;
  const placeOf = (node: string): MemberAddress | undefined => {
    const place = host.placeOf(node);
    return place && { ...place, respPort: place.tlsPort ?? place.respPort + shift };
  };
  return { ...host, placeOf };
}

/** Of a lone node: the address that it advertises, or else the one that the client has reached. */
export function loneAddressFor({ server, session: { id } }: AdminCall): Endpoint {
  const { host, port } = server.arrivalOf(id);
  const { host: told = host, respPort = server.port } = server.advertised ?? {};
  return { host: told, port: port === server.port ? respPort : port };
}

/** The TLS port of a lone node. Where TLS has replaced the plain port, that port's advertised mapping applies. */
export function loneTlsPort({ advertised, port, tlsPort }: ServerInfo): number | undefined {
  return tlsPort === port ? (advertised?.respPort ?? port) : tlsPort;
}

export function isNodeRedis({ libraryName }: Session): boolean {
  return libraryName.startsWith('node-redis');
}
