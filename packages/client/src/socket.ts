/**
 * Implements `ClientPlatform` with Node's TCP and TLS sockets, timers and random bytes. No other client file does I/O.
 */
import { randomBytes, X509Certificate } from 'node:crypto';
import { connect, isIP, type LookupFunction, type Socket, type TcpNetConnectOpts } from 'node:net';
import { checkServerIdentity, connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import { TorcError } from './api/errors.ts';
import type { ClientPlatform } from './connection/platform.ts';
import type { TlsOptions } from './connection/setup.ts';
import { NODE_JS_CLOCK } from './timers.ts';

const CONNECT_MS = 3000;
const READ_BYTES = 64 * 1024;

export const NODE_JS_PLATFORM: ClientPlatform = {
  clock: NODE_JS_CLOCK,
  // Each call, wait and subscription has a timer that keeps the process alive, so an idle client need not.
  dial: createDialer(undefined, new Uint8Array(READ_BYTES), 'background'),
  freshBytes: (count) => randomBytes(count),
  fraction: () => Math.random(),
};

/**
 * Returns a function that opens TCP or TLS connections. If `lookup` is given, it is used instead of Node's DNS lookup.
 * If `buffer` is given, all connections read into it, instead of allocating memory for each read.
 * Connections in the `background` do not keep the process alive.
 */
export function createDialer(
  lookup: LookupFunction | undefined,
  buffer?: Uint8Array,
  kind?: 'background',
): ClientPlatform['dial'] {
  return (address, events, tls) => {
    const colon = address.lastIndexOf(':');
    const [host, port] = [address.slice(0, colon).replaceAll(/^\[|\]$/g, ''), Number(address.slice(colon + 1))];
    const onread = buffer && {
      buffer,
      callback(count: number): boolean {
        events.data(buffer.subarray(0, count));
        return true;
      },
    };
    const options = { host, port, lookup, onread };
    const socket = (tls === undefined ? connect(options) : openTlsSocket(options, tls)).setNoDelay(true);
    if (kind === 'background') socket.unref();
    let why = 'the other side closed the connection';
    socket.setTimeout(CONNECT_MS, () => {
      why =
        tls === undefined || socket.connecting
          ? 'the connection attempt timed out'
          : 'the TLS handshake was not answered';
      socket.destroy();
    });
    socket.on(tls === undefined ? 'connect' : 'secureConnect', () => {
      socket.setTimeout(0);
      events.opened();
    });
    socket.on('data', (chunk: Buffer) => events.data(chunk));
    socket.on('error', (error: Error) => {
      why = socketErrorText(error);
    });
    socket.on('close', () => events.closed(why));
    return {
      write: (bytes) => void socket.write(bytes),
      destroy: () => void socket.destroy(),
    };
  };
}

/** Parsing certificates takes longer than a handshake, so all connections of a client share the result. */
const CONTEXTS = new WeakMap<TlsOptions, SecureContext>();

/** Creates and caches the TLS context. Throws `invalid` for an unusable certificate or key. */
export function tlsContextOf(tls: TlsOptions): SecureContext {
  const [ca, cert, key] = [tls.ca, tls.cert, tls.key].map((pem) => (pem === undefined ? pem : Buffer.from(pem)));
  if ((cert === undefined) !== (key === undefined)) {
    throw new TorcError('invalid', 'a client certificate and its key must be given together');
  }
  let part = 'CA certificate';
  try {
    // Parse the CA certificate only to validate it. Node's TLS layer would silently ignore an invalid one and then
    // trust no server.
    // oxlint-disable-next-line no-new -- the constructor throws if the text has no certificate
    if (ca !== undefined) new X509Certificate(ca);
    part = 'client certificate or its key';
    const context = createSecureContext({ ca, cert, key });
    CONTEXTS.set(tls, context);
    return context;
  } catch (error) {
    const why = socketErrorText(error as Error);
    throw new TorcError('invalid', `the ${part} is invalid (${why}): expected the content of a PEM file`);
  }
}

/** Opens a TLS connection, and verifies the server's certificate. */
export function openTlsSocket({ host = '', port, lookup, onread }: TcpNetConnectOpts, tls: TlsOptions): Socket {
  const name = tls.serverName ?? host;
  return connectTls({
    host,
    port,
    lookup,
    ...(onread && { onread }),
    secureContext: CONTEXTS.get(tls) ?? tlsContextOf(tls),
    // An IP address must not be sent as a server name (RFC 6066), but the certificate is still checked against it.
    servername: isIP(name) === 0 ? name : '',
    checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
  });
}

/**
 * Returns a readable message. OpenSSL's own messages mention its source files, and the error for a host name with
 * several addresses has an empty message.
 */
export function socketErrorText(error: Error): string {
  if ('library' in error && 'reason' in error) return `TLS: ${String(error.reason)}`;
  return 'errors' in error ? (error.errors as Error[]).map(socketErrorText).join(', ') : error.message;
}
