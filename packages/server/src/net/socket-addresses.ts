/** The remote and local addresses of a client connection. A closed socket may have neither. */
import { type LocalEndpoint, type Endpoint, endpointText } from '@torc/base/address';
import type { SocketAddresses } from './client-socket.ts';

export function remoteAddressOf({ remoteAddress = '', remotePort = 0 }: SocketAddresses): string {
  return endpointText({ host: remoteAddress, port: remotePort });
}

export function localAddressOf({ localAddress = '', localPort = 0 }: SocketAddresses): string {
  return endpointText({ host: localAddress, port: localPort });
}

export function localEndpointOf(socket: SocketAddresses | undefined, otherwise: Endpoint): LocalEndpoint {
  const { localAddress: host = otherwise.host, localPort: port = otherwise.port } = socket ?? {};
  return { host, port, isTls: socket !== undefined && 'encrypted' in socket };
}
