/**
 * An in-memory network between the nodes of one process. It uses the same frames, queues and handshake as the TCP
 * transport. Embedded clusters and tests use it, and tests can pause or partition the network.
 */
import { assert } from '@torc/base/assert';
import type { Clock } from '@torc/base/ports/clock';
import { FrameTransport, type FrameTransportParts } from '../transport/frame-transport.ts';
import type { ByteLink } from '../transport/link.ts';
import { MemoryLink, type Deliveries, type Route } from '../transport/memory-link.ts';

interface Taker {
  readonly clock: Clock;
  take(link: ByteLink): void;
}

export class MemoryNetwork implements Deliveries {
  readonly #takers = new Map<string, Taker>();
  readonly #links = new Set<MemoryLink>();
  #isHeld = false;
  /** Pairs of nodes that are partitioned from each other. */
  readonly #cuts = new Set<string>();
  #held: { readonly route: Route; readonly what: () => void }[] = [];

  /** Creates the transport of one node. The address must not be in use. */
  open({ address, ...parts }: Omit<FrameTransportParts, 'network'>): FrameTransport {
    assert(!this.#takers.has(address), `address ${address} is already in use`);
    const { clock } = parts;
    return new FrameTransport({
      ...parts,
      address,
      network: {
        take: (taker) => void this.#takers.set(address, { clock, take: taker }),
        close: () => void this.#takers.delete(address),
        dial: (other) => ({ link: this.#dial(clock, { from: address, to: other }), node: undefined }),
      },
    });
  }

  /** Silently delays all traffic until `release`. */
  hold(): void {
    this.#isHeld = true;
  }

  release(): void {
    this.#isHeld = false;
    this.#deliverHeld();
  }

  /** Simulates a network partition between two nodes. Their traffic is held, without errors, until `heal` is called. */
  cut(one: string, other: string): void {
    this.#cuts.add(pairOf(one, other));
  }

  mend(one: string, other: string): void {
    this.#cuts.delete(pairOf(one, other));
    this.#deliverHeld();
  }

  /** Simulates killing the node at this address: it sends nothing more, and its peers see their connections break. */
  vanish(address: string): void {
    this.#takers.delete(address);
    this.#held = this.#held.filter(({ route }) => route.from !== address);
    for (const link of this.#links) {
      if (link.route.from === address) link.perish();
      else if (link.route.to === address) link.breakOff();
    }
  }

  isGone(address: string): boolean {
    return !this.#takers.has(address);
  }

  /** Breaks all connections. */
  reset(): void {
    for (const link of this.#links) link.breakOff();
  }

  /** Runs the delivery callback now, or later if the route is paused or partitioned. */
  deliver(route: Route, what: () => void): void {
    if (this.#isHeldBack(route)) this.#held.push({ route, what });
    else what();
  }

  joined(link: MemoryLink): void {
    this.#links.add(link);
  }

  left(link: MemoryLink): void {
    this.#links.delete(link);
  }

  #isHeldBack({ from, to }: Route): boolean {
    return this.#isHeld || this.#cuts.has(pairOf(from, to));
  }

  #deliverHeld(): void {
    for (const { route, what } of this.#held.splice(0)) this.deliver(route, what);
  }

  #dial(clock: Clock, route: Route): MemoryLink {
    return new MemoryLink(this, clock, route, (near) => {
      const taker = this.#takers.get(route.to);
      if (taker === undefined) return undefined;
      const far = MemoryLink.taken(this, taker.clock, near);
      return { far, take: () => taker.take(far) };
    });
  }
}

function pairOf(one: string, other: string): string {
  return one < other ? `${one}\n${other}` : `${other}\n${one}`;
}
