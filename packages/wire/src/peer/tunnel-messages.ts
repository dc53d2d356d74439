/** The peer messages that carry a connection through other members (`docs/internals/broken-links.md`). */
import type { MessageHeader, Reply, Request } from './envelope.ts';

/** Asks for the receiver's working routes to the members that the sender cannot reach. */
export interface RoutesRequest extends Request {
  readonly kind: 'ask-routes';
  readonly targets: readonly number[];
}

export interface PeerRoute {
  readonly target: number;
  /** The members between the sender of the reply and the target. Empty for a direct link. */
  readonly via: readonly number[];
}

export interface RoutesReply extends Reply {
  readonly kind: 'routes';
  readonly routes: readonly PeerRoute[];
}

/** The first message in each direction of a connection that carries a tunnel. All later ones are `tunnel` frames. */
export interface OpenTunnelMessage extends MessageHeader {
  readonly kind: 'open-tunnel';
  /** Chosen at random by the member that opens the tunnel: u32. */
  readonly tunnel: number;
  /** The members from the opening one to the accepting one. A path of two opens a direct carrier for the tunnel. */
  readonly path: readonly number[];
  /** The sender's identity, encoded like the payload of a hello frame. */
  readonly hello: Uint8Array;
}

/**
 * - `data`: a piece of a message. `count` more bytes of that message follow in later frames.
 * - `ack`: confirms `count` more bytes of `data` and `end` frames.
 * - `ping`: asks for a `pong`. Its body is padding.
 * - `move`: on a direct carrier, the sender's further messages follow here, without frames.
 * - `end`: on a relayed carrier, the sender's further messages are on the direct one.
 */
export const TUNNEL_FRAME_TYPES = ['data', 'ack', 'ping', 'pong', 'move', 'end'] as const;

export interface TunnelFrame extends MessageHeader {
  readonly kind: 'tunnel';
  readonly type: (typeof TUNNEL_FRAME_TYPES)[number];
  readonly count: number;
  readonly body: Uint8Array;
}

export type TunnelMessage = RoutesRequest | RoutesReply | OpenTunnelMessage | TunnelFrame;
