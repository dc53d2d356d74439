/** Runs the server side of TLS handshakes on already accepted connections, using the current certificates. */
import type { Socket } from 'node:net';
import { createServer, type SecureContextOptions, type SecureVersion, type Server, type TLSSocket } from 'node:tls';
import type { ClientsOrPeers, Certificates, LoadedCertificates } from './certificates.ts';
import { describeTlsError } from './describe-tls-error.ts';

/** Whether the other side must present a certificate. The values are those of Redis's `tls-auth-clients`. */
export type ClientAuthMode = 'yes' | 'no' | 'optional';

export type HandshakeOutcome =
  { readonly socket: TLSSocket; readonly hasCertificate: boolean } | { readonly problem: string };

/** Restricts the protocol versions and ciphers. */
export type TlsAlgorithms = Pick<SecureContextOptions, 'minVersion' | 'maxVersion' | 'ciphers'>;

const MIN_VERSIONS: Readonly<Record<ClientsOrPeers, SecureVersion>> = { clients: 'TLSv1.2', peers: 'TLSv1.3' };

export class TlsAcceptor {
  readonly #certificates: Certificates;
  readonly #wanted: ClientAuthMode;
  readonly #audience: ClientsOrPeers;
  readonly #algorithms: TlsAlgorithms;
  /**
   * The callbacks of handshakes in progress. They are keyed by the connection's addresses, because Node.js does not
   * expose the plain socket that a handshake started from.
   */
  readonly #pending = new Map<string, (outcome: HandshakeOutcome) => void>();
  #current: { readonly loaded: LoadedCertificates; readonly server: Server } | undefined;

  constructor(
    certificates: Certificates,
    wanted: ClientAuthMode,
    audience: ClientsOrPeers,
    algorithms: TlsAlgorithms = {},
  ) {
    this.#certificates = certificates;
    this.#wanted = wanted;
    this.#audience = audience;
    this.#algorithms = { minVersion: MIN_VERSIONS[audience], ...algorithms };
  }

  /**
   * Runs the server side of a TLS handshake on `socket`, and closes the connection if it fails. There is no timeout;
   * the caller enforces one by destroying `socket`.
   */
  accept(socket: Socket): Promise<HandshakeOutcome> {
    const key = keyOf(socket);
    if (socket.destroyed || socket.remotePort === undefined || this.#pending.has(key)) {
      socket.destroy();
      return Promise.resolve({ problem: UNFINISHED });
    }
    return new Promise((resolve) => {
      const closed = (): void => settle({ problem: UNFINISHED });
      const settle = (outcome: HandshakeOutcome): void => {
        this.#pending.delete(key);
        socket.off('close', closed);
        resolve(outcome);
      };
      this.#pending.set(key, settle);
      socket.once('close', closed);
      // A connection that is closed during the handshake must not stay half open.
      socket.allowHalfOpen = false;
      this.#server().emit('connection', socket);
    });
  }

  /**
   * Returns the TLS server for the current certificates. A new server is created after each certificate reload, so that
   * TLS sessions verified against the old CAs cannot be resumed.
   */
  #server(): Server {
    const loaded = this.#certificates.value;
    if (this.#current?.loaded === loaded) return this.#current.server;
    const requestCert = this.#wanted !== 'no';
    // Certificates are checked in `#secured`, where the reason for a rejection is available.
    const options = { ...loaded.pem[this.#audience], ...this.#algorithms, requestCert, rejectUnauthorized: false };
    const server = createServer(options, (socket) => this.#secured(socket));
    server.on('tlsClientError', (error, socket) => {
      this.#pending.get(keyOf(socket))?.({ problem: describeTlsError(error) });
      socket.destroy();
    });
    this.#current = { loaded, server };
    return server;
  }

  #secured(socket: TLSSocket): void {
    socket.on('error', () => socket.destroy());
    const settle = this.#pending.get(keyOf(socket));
    // `authorized` alone is not enough: it is true for a resumed session that never had a certificate.
    const hasCertificate = this.#wanted !== 'no' && socket.getPeerX509Certificate() !== undefined;
    const isAccepted = hasCertificate ? socket.authorized : this.#wanted !== 'yes';
    if (isAccepted && settle !== undefined) {
      socket.allowHalfOpen = true;
      return settle({ socket, hasCertificate });
    }
    settle?.({
      problem: hasCertificate ? describeTlsError(socket.authorizationError) : 'the remote side sent no certificate',
    });
    socket.destroy();
  }
}

const UNFINISHED = 'the remote side did not finish the handshake';

function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
