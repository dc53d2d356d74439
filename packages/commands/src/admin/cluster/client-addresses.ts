/** The node addresses reported to a client: TLS ports if it connected with TLS, otherwise plain ports. */
import type { MemberAddress, Endpoint } from '@torc/base/address';
import type { Session } from '../../session.ts';
import type { AdminRingAccess } from '../admin-ring.ts';
import type { AdminCall, AdminCommandServices } from '../admin-server.ts';

type Client = Pick<AdminCall, 'server' | 'session'>;

/** Returns the ring with TLS ports in place of plain ports, if the client uses TLS. */
export function withTlsPortsIfClientUsesTls(client: Client, host: AdminRingAccess): AdminRingAccess {
  if (!client.server.localEndpointOf(client.session.id).isTls) return host;
  const placeOf = (node: string): MemberAddress | undefined => {
    const place = host.placeOf(node);
    return place && { ...place, respPort: memberEndpointForClient(client, host, place).port };
  };
  return { ...host, placeOf };
}

/** The address at which the client can reach a member. */
export function memberEndpointForClient(
  { server, session }: Client,
  host: AdminRingAccess,
  member: MemberAddress,
): Endpoint {
  const own = host.placeOf(host.ring.nameOf(host.ring.actor));
  if (own?.tlsPort === undefined || !server.localEndpointOf(session.id).isTls) {
    return { host: member.host, port: member.respPort };
  }
  // A member's TLS port is unknown if that member has been down ever since this node started. In that case, guess it:
  // assume that the member's TLS port is as far from its plain port as this node's is.
  return { host: member.host, port: member.tlsPort ?? member.respPort + own.tlsPort - own.respPort };
}

/** The address of a standalone node: the advertised one, or else the one that the client connected to. */
export function advertisedStandaloneAddress({ server, session }: Client): Endpoint {
  const { host, port: arrivalPort } = server.localEndpointOf(session.id);
  // The Sentinel port uses TLS if the node has a TLS port.
  const port = session.isOnSentinelPort ? (server.tlsPort ?? server.port) : arrivalPort;
  const { host: told = host, respPort = server.port } = server.advertised ?? {};
  return { host: told, port: port === server.port ? respPort : port };
}

/**
 * The TLS port that a standalone node reports. If TLS has replaced the plain port, this is the port given with
 * `--advertise`, if any.
 */
export function standaloneTlsPort({ advertised, port, tlsPort }: AdminCommandServices): number | undefined {
  return tlsPort === port ? (advertised?.respPort ?? port) : tlsPort;
}

export function isNodeRedisClientSession({ libraryName }: Session): boolean {
  return libraryName.startsWith('node-redis');
}
