/**
 * Opens, accepts and relays tunnels (`docs/internals/broken-links.md`).
 *
 * 1. The opening member names the whole path, in which no member occurs twice, so a tunnel cannot loop.
 * 2. Each member on the path checks that its authenticated neighbours are the ones that the path names.
 * 3. A relay copies messages between two connections without decoding them, and closes each when the other closes. It
 *    never answers for either end, so a tunnel cannot make a dead member look alive.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Random } from '@torc/base/ports/random';
import type {
  Connection,
  ConnectionHandler,
  ConnectionKind,
  PeerIdentity,
  Transport,
} from '@torc/base/ports/transport';
import { decodeHello, encodeHello } from '@torc/wire/frame/hello';
import { encodedMessageBytes, encodeMessageInto } from '@torc/wire/peer/codec';
import type { OpenTunnelMessage } from '@torc/wire/peer/tunnel-messages';
import type { RingView } from '../membership/ring-view.ts';
import { tryDecode } from './receive-message.ts';
import { Tunnel, TUNNEL_WINDOW_BYTES } from './tunnel.ts';
import { TunnelCarrier } from './tunnel-carrier.ts';
import { memberActorIdOf } from './unknown-peers.ts';

/** Maximum number of tunnels that one member relays. */
const MAX_RELAYED_TUNNELS = 256;

/** A sender that keeps to its window stays below this, even with the transport's overhead on tiny frames. */
const MAX_RELAY_QUEUE_BYTES = 3 * TUNNEL_WINDOW_BYTES;

export interface TunnelHostDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
  readonly ring: RingView;
  readonly identity: PeerIdentity;
  /** Whether this node has an open direct connection to the member, and the member knows tunnels. */
  isNeighbour(actor: number): boolean;
  /** Serves a tunnel like any other incoming connection. */
  accept(connection: Connection): ConnectionHandler;
}

export class TunnelHost {
  readonly #deps: TunnelHostDeps;
  /** The tunnels that other members have opened to this one, by `keyOf`. */
  readonly #accepted = new Map<string, Tunnel>();
  /** The tunnels that this node has opened, with their targets. */
  readonly #opened = new Map<Tunnel, number>();
  #relayedCount = 0;

  constructor(deps: TunnelHostDeps) {
    this.#deps = deps;
  }

  /** The caller may send at once. `onOpened` is called when the target has answered. */
  open(target: number, via: readonly number[], kind: ConnectionKind, onOpened?: (tunnel: Tunnel) => void): Tunnel {
    const { random, ring, transport } = this.#deps;
    const id = random.uint32();
    const carrier = this.#dial(id, [ring.actor, ...via, target], kind);
    const onEnded = (): void => void this.#opened.delete(tunnel);
    const tunnel: Tunnel = new Tunnel({ id, via, carrier, limits: transport.limits, onEnded });
    this.#opened.set(tunnel, target);
    carrier.listener.onAnswer = ({ hello }) => {
      if (tunnel.peer !== undefined) return false;
      tunnel.peer = this.#identityOf(target, hello);
      if (tunnel.peer !== undefined) onOpened?.(tunnel);
      return tunnel.peer !== undefined;
    };
    return tunnel;
  }

  /** Opens a direct carrier to the target of a tunnel. It can be pinged, and the tunnel can move to it. */
  openDirect(target: number, tunnel: Tunnel): TunnelCarrier {
    const carrier = this.#dial(tunnel.id, [this.#deps.ring.actor, target], tunnel.kind);
    carrier.listener.onAnswer = ({ hello }) => this.#identityOf(target, hello) !== undefined;
    return carrier;
  }

  /** Moves this node's remaining tunnels to the target onto the direct link. */
  moveAll(target: number): void {
    for (const [tunnel, actor] of this.#opened) {
      if (actor === target && tunnel.isRelayed) tunnel.moveTo(this.openDirect(target, tunnel));
    }
  }

  /** Takes over a connection on which `from` has sent `request`. Returns `undefined` if it must be closed. */
  take(from: number, connection: Connection, request: OpenTunnelMessage): ConnectionHandler | undefined {
    const { path } = request;
    const at = path.indexOf(this.#deps.ring.actor);
    if (connection instanceof Tunnel || path[at - 1] !== from || new Set(path).size < path.length) return undefined;
    const next = path[at + 1];
    return next === undefined ? this.#accept(connection, request) : this.#relay(connection, request, next);
  }

  #accept(connection: Connection, { tunnel: id, path, hello }: OpenTunnelMessage): TunnelCarrier | undefined {
    const { clock, transport } = this.#deps;
    const [origin = 0] = path;
    const [key, peer] = [keyOf(origin, id), this.#identityOf(origin, hello)];
    if (peer === undefined || (path.length > 2 && this.#accepted.has(key))) return undefined;
    const carrier = new TunnelCarrier(clock, () => connection);
    carrier.send(this.#openingOf(id, path, connection.kind));
    if (path.length === 2) {
      carrier.listener.onFrame = ({ type }) => {
        const moving = type === 'move' ? this.#accepted.get(key) : undefined;
        if (moving === undefined) carrier.close();
        else moving.moveTo(carrier);
      };
      return carrier;
    }
    const onEnded = (): void => void this.#accepted.delete(key);
    const tunnel = new Tunnel({ id, via: path.slice(1, -1), carrier, limits: transport.limits, onEnded });
    this.#accepted.set(key, tunnel);
    tunnel.peer = peer;
    tunnel.handler = this.#deps.accept(tunnel);
    tunnel.handler.opened();
    return carrier;
  }

  #relay(incoming: Connection, request: OpenTunnelMessage, next: number): ConnectionHandler | undefined {
    const { ring, transport } = this.#deps;
    const address = ring.member(next)?.id;
    if (address === undefined || !this.#deps.isNeighbour(next) || this.#relayedCount >= MAX_RELAYED_TUNNELS)
      return undefined;
    this.#relayedCount += 1;
    const outgoing: Connection = transport.connect(address, incoming.kind, {
      ...forwarderTo(incoming),
      opened: () => {
        if (memberActorIdOf(ring.topology, outgoing.peer) !== next) outgoing.close();
      },
      closed: () => {
        this.#relayedCount -= 1;
        incoming.close();
      },
    });
    const bytes = new Uint8Array(encodedMessageBytes(request));
    outgoing.send(bytes, 0, encodeMessageInto(request, bytes, 0));
    return forwarderTo(outgoing);
  }

  #dial(id: number, path: readonly number[], kind: ConnectionKind): TunnelCarrier {
    const { clock, ring, transport } = this.#deps;
    const address = ring.nameOf(path[1] ?? 0);
    const carrier = new TunnelCarrier(clock, (handler) => transport.connect(address, kind, handler));
    carrier.send(this.#openingOf(id, path, kind));
    return carrier;
  }

  #openingOf(tunnel: number, path: readonly number[], kind: ConnectionKind): OpenTunnelMessage {
    return { kind: 'open-tunnel', stamp: 0, tunnel, path, hello: encodeHello({ kind, identity: this.#deps.identity }) };
  }

  /** Returns `undefined` unless the hello is that of the member `actor`. */
  #identityOf(actor: number, hello: Uint8Array): PeerIdentity | undefined {
    const { topology } = this.#deps.ring;
    const identity = tryDecode(() => decodeHello(hello, 0, hello.length))?.identity;
    return identity?.clusterId === topology.clusterId && memberActorIdOf(topology, identity) === actor
      ? identity
      : undefined;
  }
}

function keyOf(origin: number, id: number): string {
  return `${origin} ${id}`;
}

/** The handler of one of a relay's two connections. `to` is the other one. */
function forwarderTo(to: Connection): ConnectionHandler {
  return {
    opened: () => {},
    received: (bytes, start, end) => {
      const isRefused = to.send(bytes, start, end) === 'refused';
      // A connection that has ended has no queue. Closing it would drop the last messages that it has received.
      if (to.queuedBytes > (isRefused ? 0 : MAX_RELAY_QUEUE_BYTES)) to.close();
    },
    drained: () => {},
    closed: () => to.close(),
  };
}
