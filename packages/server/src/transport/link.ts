/**
 * The byte stream under a peer connection: a socket, or a pair of in-process queues. The handshake, framing, queueing
 * and timeouts above it are the same for both (`peer-connection.ts`).
 */
export interface ByteLink {
  /**
   * The authenticated name of the remote node, available once the link is connected. The first frame that the remote
   * node sends (its hello) must carry the same name.
   */
  readonly authenticatedNode?: string | undefined;
  /** See `Connection.writesOncePerTurn`. */
  readonly writesOncePerTurn?: boolean;
  /** Starts delivering events. Must be called once, before any other method. */
  begin(events: LinkEvents): void;
  /** Sends as many of the first `length` bytes as possible without blocking, and returns that number. */
  writeNow?(bytes: Uint8Array, length: number): number;
  /** Sends the chunks in order, and calls `done` after the last. The caller must not modify them until then. */
  write(chunks: readonly Uint8Array[], done: () => void): void;
  /** Closes the link after all written data has been sent. */
  finish(): void;
  /** Closes the link immediately, discarding unsent data. */
  destroy(): void;
}

/**
 * The callbacks through which a link reports events. They are never called from inside one of the link's own methods,
 * and none is called after `ended`.
 */
export interface LinkEvents {
  /** Called when an outgoing link has connected. Never called for an incoming link. */
  connected(): void;
  /** Delivers the first `length` bytes, by default all. They are valid only during the call. */
  data(bytes: Uint8Array, length?: number): void;
  /** Called when the other side closes the link, or it fails. */
  ended(how: LinkEndReason): void;
}

/**
 * Why a link ended. `refused`: nothing is listening at the address. `unreachable`: the operating system gave up
 * connecting.
 */
export type LinkEndReason = 'refused' | 'unreachable' | 'broken';

/** Creates outgoing links and accepts incoming ones. */
export interface LinkDialerAndListener {
  /** Creates an outgoing link to `address`. Returns `undefined` if the address is unknown. */
  dial(address: string): OutgoingLinkWithExpectedPeerName | undefined;
  /** Registers the receiver of incoming links. Called once, before any `dial`. */
  listen(onLink: (link: ByteLink) => void): void;
  /** Stops accepting links. */
  close(): void;
}

export interface OutgoingLinkWithExpectedPeerName {
  readonly link: ByteLink;
  /** The expected node name; any other node is rejected. If `undefined`, any node is accepted. */
  readonly node: string | undefined;
}
