/**
 * Turns successive snapshots of the ring into Sentinel's events. It has no I/O and no clock.
 *
 * Clients close their connections on `+switch-master`, and may then repeat commands whose replies were pending. So:
 *
 * 1. The master changes at once only if it is out of service.
 * 2. Otherwise it changes when another node has been the better choice for `MASTER_SWITCH_DELAY_MS`.
 * 3. A node without a majority announces nothing. It may be the one that is cut off, and must not attract the clients
 *    of a healthy master.
 */
import { chooseAdvertisedMaster, type RingSnapshot, type NodeSnapshot } from './ring-snapshot.ts';

export const MASTER_SWITCH_DELAY_MS = 10_000;

export const EVENT_CHANNELS = ['+switch-master', '+slave', '+sdown', '-sdown'] as const;

export interface SentinelEvent {
  readonly channel: (typeof EVENT_CHANNELS)[number];
  /** The previous master in `+switch-master`, and otherwise the replica that the event is about. */
  readonly node: NodeSnapshot;
  readonly master: NodeSnapshot;
}

export class MasterTracker {
  #master: NodeSnapshot | undefined;
  /** The members at the last update with a majority. */
  #known: ReadonlyMap<string, NodeSnapshot>;
  /** The node that is a better choice than the master, and since when. */
  #candidate: { readonly name: string; readonly sinceMs: number } | undefined;

  constructor(snapshot: RingSnapshot) {
    this.#master = chooseAdvertisedMaster(snapshot);
    this.#known = byName(snapshot);
  }

  /** The last announced master while it is in service, and otherwise the best node. */
  masterIn(snapshot: RingSnapshot): NodeSnapshot | undefined {
    const current = snapshot.nodes.find(({ name }) => name === this.#master?.name);
    return current?.isInService === true ? current : chooseAdvertisedMaster(snapshot);
  }

  /** Returns the events since the previous update. */
  update(snapshot: RingSnapshot, nowMs: number): SentinelEvent[] {
    const master = snapshot.hasMajority ? this.#choose(snapshot, nowMs) : undefined;
    if (master === undefined) {
      this.#candidate = undefined;
      return [];
    }
    const [previous, known] = [this.#master ?? master, this.#known];
    this.#master = master;
    this.#known = byName(snapshot);
    const events: SentinelEvent[] = [];
    if (previous.name !== master.name) events.push({ channel: '+switch-master', node: previous, master });
    for (const node of snapshot.nodes) {
      if (node.name === master.name) continue;
      const before = node.name === previous.name ? undefined : known.get(node.name);
      if (before === undefined) events.push({ channel: '+slave', node, master });
      const wasInService = before?.isInService ?? true;
      if (node.isInService !== wasInService) events.push({ channel: wasInService ? '+sdown' : '-sdown', node, master });
    }
    return events;
  }

  #choose(snapshot: RingSnapshot, nowMs: number): NodeSnapshot | undefined {
    const [best, current] = [chooseAdvertisedMaster(snapshot), this.masterIn(snapshot)];
    if (best === undefined || best === current) {
      this.#candidate = undefined;
      return best;
    }
    if (this.#candidate?.name !== best.name) this.#candidate = { name: best.name, sinceMs: nowMs };
    return nowMs - this.#candidate.sinceMs >= MASTER_SWITCH_DELAY_MS ? best : current;
  }
}

function byName({ nodes }: RingSnapshot): ReadonlyMap<string, NodeSnapshot> {
  return new Map(nodes.map((node) => [node.name, node]));
}
