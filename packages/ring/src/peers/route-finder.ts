/**
 * Finds routes to the peers whose links fail, by asking the members that this node reaches directly. Each offers its
 * own route, which may itself be a tunnel, so routes grow by a member at a time. Nothing is sent while all links work.
 */
import { ROUND_MS } from '@torc/cluster/gossip/gossip';
import type { PeerRoute } from '@torc/wire/peer/tunnel-messages';
import { LinkDetour, type LinkDetourDeps } from './link-detour.ts';
import type { Link, OutgoingLinks } from './outgoing-links.ts';
import type { Peers } from './peers.ts';

/** The number of neighbours that are asked in one round. All take turns. */
const ASKED_PER_ROUND = 4;

/** Maximum number of members between the ends of a tunnel. */
const MAX_RELAYS = 8;

const REPLY_WITHIN_MS = 4 * ROUND_MS;

export interface RouteFinderDeps extends LinkDetourDeps {
  readonly outgoing: OutgoingLinks;
  readonly peers: Pick<Peers, 'check' | 'handlers' | 'request'>;
  isEnabled(): boolean;
}

export class RouteFinder {
  readonly #deps: RouteFinderDeps;
  readonly #detours = new Map<number, LinkDetour>();
  #turn = 0;
  #targetCount = 0;

  constructor(deps: RouteFinderDeps) {
    const { handlers } = deps.peers;
    this.#deps = deps;
    handlers.onRequest('ask-routes', (from, { targets }) => ({ kind: 'routes', routes: this.#offers(from, targets) }));
    handlers.onRound(() => this.#round());
  }

  /** Whether this node's direct connection to the member works. */
  isNeighbour(actor: number): boolean {
    return this.#routeTo(actor)?.length === 0;
  }

  /** See `LinkDetour.isRecovering`. */
  isRecovering(actor: number): boolean {
    return this.#detours.get(actor)?.isRecovering === true;
  }

  /** Call when a member has been removed. */
  forget(actor: number): void {
    this.#detours.get(actor)?.close();
    this.#detours.delete(actor);
  }

  close(): void {
    for (const actor of this.#detours.keys()) this.forget(actor);
  }

  #detourOf(link: Link): LinkDetour {
    let detour = this.#detours.get(link.actor);
    if (detour === undefined) this.#detours.set(link.actor, (detour = new LinkDetour(this.#deps, link)));
    return detour;
  }

  #routeTo(actor: number): readonly number[] | undefined {
    const { clock, outgoing } = this.#deps;
    const link = outgoing.links.get(actor);
    return link && this.#detourOf(link).route(clock.monotonicMs());
  }

  #round(): void {
    const { clock, outgoing } = this.#deps;
    if (!this.#deps.isEnabled()) return;
    const nowMs = clock.monotonicMs();
    const targets: number[] = [];
    for (const link of outgoing.links.values()) {
      const detour = this.#detourOf(link);
      detour.round(nowMs);
      if (detour.needsRoute && !outgoing.incompatible.has(link.actor)) targets.push(link.actor);
    }
    // Links often fail together, and an idle one would go unnoticed until a command needs it.
    if (targets.length > this.#targetCount) for (const actor of outgoing.links.keys()) this.#deps.peers.check(actor);
    this.#targetCount = targets.length;
    if (targets.length === 0) return;
    const neighbours = [...outgoing.links.keys()].filter((actor) => this.isNeighbour(actor));
    for (let asked = 0; asked < Math.min(ASKED_PER_ROUND, neighbours.length); asked += 1) {
      this.#turn = (this.#turn + 1) % neighbours.length;
      this.#ask(neighbours[this.#turn] as number, targets, nowMs);
    }
  }

  #ask(neighbour: number, targets: readonly number[], nowMs: number): void {
    this.#deps.peers.request(neighbour, { kind: 'ask-routes', targets }, nowMs + REPLY_WITHIN_MS, (reply) => {
      if (typeof reply === 'string' || reply.kind !== 'routes') return;
      for (const { target, via } of reply.routes) this.#detours.get(target)?.tryRoute([neighbour, ...via]);
    });
  }

  #offers(from: number, targets: readonly number[]): PeerRoute[] {
    return targets.flatMap((target) => {
      // An idle link may have failed unnoticed.
      this.#deps.peers.check(target);
      const via = this.#routeTo(target);
      return via === undefined || via.includes(from) || via.length >= MAX_RELAYS ? [] : [{ target, via }];
    });
  }
}
