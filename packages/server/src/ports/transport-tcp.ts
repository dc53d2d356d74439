/**
 * The TCP transport between nodes: the listening peer port, and outgoing connections through an address book. The wire
 * format is in `docs/internals/protocols/peer-wire.md`.
 */
import { createServer } from 'node:net';
import type { PeerIdentity } from '@torc/base/ports/transport';
import { MultiAddressListener } from '../net/listen.ts';
import { handshakeRefusalText } from '../peer-auth/handshake.ts';
import { NO_CREDENTIALS } from '../peer-auth/peer-credentials.ts';
import { DialError, type DialedPeer, PeerDialer, type PeerEndpoint } from '../peer-auth/peer-dialer.ts';
import { type PeerAuthenticatorDeps, PeerAuthenticator } from '../peer-auth/peer-authenticator.ts';
import { FrameTransport, type FrameTransportDeps } from '../transport/frame-transport.ts';
import type { LinkEndReason, LinkDialerAndListener } from '../transport/link.ts';
import { TcpLink } from '../transport/tcp-link.ts';

/** Called for every dial, because addresses can change. Returns `undefined` for an unknown node. */
export type PeerEndpointLookup = (address: string) => PeerEndpoint | undefined;

/**
 * The port on which peers connect. It is bound before the transport exists, so that a port conflict aborts the start
 * early.
 */
export class PeerPort {
  /** Resolves with the port once it is bound. Rejects with the system error. */
  readonly bound: Promise<number>;
  readonly authenticator: PeerAuthenticator;
  readonly #listeners: MultiAddressListener;

  /** Starts listening for peers. Port 0 picks a free port. */
  constructor(
    { host, port }: { readonly host: string | readonly string[]; readonly port: number },
    authentication?: PeerAuthenticatorDeps,
  ) {
    const options = { allowHalfOpen: true, noDelay: true, pauseOnConnect: true };
    this.authenticator = new PeerAuthenticator(authentication);
    this.#listeners = new MultiAddressListener(() =>
      createServer(options, (socket) => void this.authenticator.enter(socket)),
    );
    this.bound = this.#listeners.listen([host].flat(), port);
  }

  close(): void {
    this.authenticator.close();
    void this.#listeners.close();
  }
}

export interface TcpTransportDeps extends Omit<FrameTransportDeps, 'network'> {
  readonly port: PeerPort;
  readonly book: PeerEndpointLookup;
  /** Opens and authenticates outgoing connections. By default, no credentials are used. */
  readonly dialer?: PeerDialer;
  /**
   * Called when an outgoing connection fails authentication, whether this node rejected the peer or the peer rejected
   * this node.
   */
  readonly onAuthFailure?: (peer: string, why: string) => void;
}

export function tcpTransport({ port, book, dialer, onAuthFailure, ...parts }: TcpTransportDeps): FrameTransport {
  const { clock, address: own } = parts;
  const dials = dialer ?? new PeerDialer(own, NO_CREDENTIALS);
  const { password } = dials.credentials;
  const open = async (
    address: string,
    place: PeerEndpoint,
    signal: AbortSignal,
  ): Promise<DialedPeer | LinkEndReason> => {
    try {
      return await dials.open(place, 'frames', signal, password?.isExpected === true ? 'first' : 'on-demand');
    } catch (error) {
      if (!(error instanceof DialError)) throw error;
      if (error.failure === 'unreachable') return 'unreachable';
      if (error.failure !== 'absent' && error.failure !== 'cut') onAuthFailure?.(address, error.message);
      return 'refused';
    }
  };
  const network: LinkDialerAndListener = {
    dial: (address) => {
      const place = book(address);
      return place && { link: TcpLink.dialed(clock, (signal) => open(address, place, signal)), node: place.node };
    },
    listen: (taker) => (port.authenticator.onPeer = (peer) => taker(TcpLink.accepted(clock, peer))),
    close: () => port.close(),
  };
  const admitsUnauthenticated = (peer: PeerIdentity): boolean => {
    if (password?.admitsWithoutProof(peer) !== false) return true;
    onAuthFailure?.(peer.node, handshakeRefusalText('needs-password'));
    return false;
  };
  return new FrameTransport({ ...parts, network, admitsUnauthenticated });
}
