/**
 * Moves node-redis cluster clients off a member that is about to be removed.
 *
 * Other libraries reload the slot map when a connection is lost. node-redis 5 reloads it only after `MOVED`, and would
 * wait for the removed node forever. node-redis 6 reloads it after five seconds, and fails the commands that waited. A
 * departing member therefore notifies these clients in the seconds between handing over its last replica and being
 * removed:
 *
 * 1. A connection that supports the `SMIGRATED` push message receives one, listing the new masters. This also reaches
 *    idle clients, and non-cluster clients ignore it.
 * 2. Other node-redis connections get `MOVED`.
 *
 * A non-cluster client treats `MOVED` as an error, and its handshake looks like that of a cluster client. A connection
 * is therefore no longer redirected once it behaves like a non-cluster client: it uses a slot that no slot map assigned
 * to this node, or it stays open after `MOVED`.
 */
import { isIPv6 } from 'node:net';
import { asciiBytes } from '@torc/base/bytes';
import type { AdminRingAccess } from '@torc/commands/admin/admin-ring';
import type { ReplyRenderer } from '@torc/commands/render';
import { slotRangesOf } from '@torc/commands/routing/slot-map';
import type { LocalKeyFilter } from '@torc/control/ring-api';
import { isNodeRedisClientSession, withTlsPortsIfClientUsesTls } from '@torc/commands/admin/cluster/client-addresses';
import type { ServerRingAccess } from '../../admin/server-ring-access.ts';
import type { ServerCommandCall } from '../../admin/server-info.ts';

/**
 * How long a member that is being removed keeps sending `MOVED` on a connection, counted from the first `MOVED`. A
 * Redis Cluster client closes the connection within this time. A client that stays connected longer is assumed not to
 * support redirects.
 */
const REDIRECT_WINDOW_MS = 1000;

const PUSH_OF_THREE = asciiBytes('>3\r\n');

/**
 * Decides, for one client connection, whether and how to send the client to other nodes when this node is about to be
 * removed from the ring.
 */
export class NodeDrainClientRedirector {
  /**
   * Tells whether this node had a replica of a given ring position at the time when the connection was opened.
   * Undefined if the node was standalone at that time, and therefore stored all keys.
   */
  readonly #held: LocalKeyFilter | undefined;
  /**
   * The monotonic time after which this connection no longer gets `MOVED` replies from a departing member. 0 means that
   * it gets none.
   */
  #redirectsUntilMs = Number.POSITIVE_INFINITY;

  constructor(host: ServerRingAccess | undefined) {
    this.#held = host?.ring.localKeyFilter;
  }

  /**
   * Whether to reply `MOVED` instead of forwarding a command, because this member is about to be removed. Called for
   * each single-slot command that would be forwarded.
   */
  redirects(db: number, position: number, { ring }: ServerRingAccess): boolean {
    if (this.#redirectsUntilMs === 0) return false;
    if (this.#held?.(db, position) === false) this.#redirectsUntilMs = 0;
    if (!ring.growth.isDraining) return false;
    const nowMs = ring.monotonicMs();
    this.#redirectsUntilMs = Math.min(this.#redirectsUntilMs, nowMs + REDIRECT_WINDOW_MS);
    return nowMs < this.#redirectsUntilMs;
  }

  /**
   * Called when this node is about to be removed, and other nodes have taken over all of its replicas. Returns a
   * function that writes an `SMIGRATED` push message with the slots' new masters, or `undefined` if this connection
   * cannot be sent one.
   */
  notice(call: ServerCommandCall): ReplyRenderer | undefined {
    const { ringHost: host } = call;
    if (!call.server.clusterEnabled) return undefined;
    const isUnderstood = call.reply.protocol === 3 && Number.parseInt(call.session.libraryVersion, 10) >= 6;
    // Send the `SMIGRATED` push message only to node-redis clients that support it, and only if the node does not
    // redirect with `MOVED`. A client that got both would close the connection while still handling the push message.
    if (host === undefined || !isNodeRedisClientSession(call.session) || !isUnderstood || host.redirect === 'moved')
      return undefined;
    const moves = slotMoves(withTlsPortsIfClientUsesTls(call, host), call.session.db);
    if (moves === undefined) return undefined;
    this.#redirectsUntilMs = 0;
    return (reply) => {
      reply.raw(PUSH_OF_THREE);
      // Clients detect duplicate `SMIGRATED` messages by a sequence number. The topology epoch is sent as that number.
      for (const part of ['SMIGRATED', host.ring.epoch, moves]) reply.value(part);
    };
  }
}

/** Notifies all open connections whenever this node, about to be removed, has handed over its last replica. */
export function notifyClientsWhenDrained(
  { ring: { growth } }: ServerRingAccess,
  connections: ReadonlyMap<number, { readonly replies: { announceDeparture(): void } }>,
): void {
  let wasDraining = growth.isDraining;
  growth.onChange(() => {
    if (growth.isDraining && !wasDraining) for (const one of connections.values()) one.replies.announceDeparture();
    wasDraining = growth.isDraining;
  });
}

/**
 * Builds the content of an `SMIGRATED` push message. There is one entry per master, with this node's address, the
 * master's address and the master's slots. The entries cover all slots, because the client's slot map may be
 * arbitrarily stale. Returns undefined if an address is unknown, or is an IPv6 address, which node-redis cannot parse
 * in this message.
 */
function slotMoves(host: AdminRingAccess, db: number): string[][] | undefined {
  const addressOf = (actor: number | undefined): string | undefined => {
    const place = actor === undefined ? undefined : host.placeOf(host.ring.nameOf(actor));
    return place === undefined || isIPv6(place.host) ? undefined : `${place.host}:${place.respPort}`;
  };
  const source = addressOf(host.ring.actor);
  const rangesByMaster = new Map<string, string[]>();
  for (const { from, to, replicas } of slotRangesOf(host, db)) {
    const master = addressOf(replicas[0]);
    if (master === undefined) return undefined;
    rangesByMaster.set(master, [...(rangesByMaster.get(master) ?? []), `${from}-${to}`]);
  }
  return source === undefined
    ? undefined
    : [...rangesByMaster].map(([master, ranges]) => [source, master, ranges.join()]);
}
