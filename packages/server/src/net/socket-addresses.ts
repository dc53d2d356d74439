/** The remote and local addresses of a client connection. A closed socket may have neither. */
import { type LocalEndpoint, type Endpoint, endpointText } from '@torc/base/address';
import type { SocketAddresses } from './client-socket.ts';
import { isWildcardAddress } from './endpoint.ts';
import { isLoopback } from './loopback.ts';

/** Node.js gives no addresses for a connection to a Unix socket. Redis shows `path:0` for both of its ends. */
const unixAddresses = new WeakMap<SocketAddresses, string>();

export function markAsUnixSocket<S extends SocketAddresses>(socket: S, path: string): S {
  unixAddresses.set(socket, `${path}:0`);
  return socket;
}

export function isUnixSocket(socket: SocketAddresses): boolean {
  return unixAddresses.has(socket);
}

/** Whether the client is known to be on this machine. A dual-stack port reports IPv4 clients with IPv6 addresses. */
export function isLocalClient(socket: SocketAddresses): boolean {
  return isUnixSocket(socket) || isLoopback(socket.remoteAddress?.replace(/^::ffff:/, '') ?? '');
}

export function remoteAddressOf(socket: SocketAddresses): string {
  return unixAddresses.get(socket) ?? endpointText({ host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 });
}

export function localAddressOf(socket: SocketAddresses): string {
  return unixAddresses.get(socket) ?? endpointText({ host: socket.localAddress ?? '', port: socket.localPort ?? 0 });
}

/**
 * The TCP address at which the client reaches this node. If the socket has none, as with a Unix socket, the listening
 * address `otherwise` is used, with loopback in place of a wildcard.
 */
export function localEndpointOf(socket: SocketAddresses | undefined, otherwise: Endpoint): LocalEndpoint {
  const { localAddress: host = otherwise.host, localPort: port = otherwise.port } = socket ?? {};
  const loopback = host === '::' ? '::1' : '127.0.0.1';
  return {
    host: isWildcardAddress(host) ? loopback : host,
    port,
    isTls: socket !== undefined && 'encrypted' in socket,
  };
}
