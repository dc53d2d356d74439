/**
 * An in-memory network between the nodes of one process. It uses the same frames, queues and handshake as the TCP
 * transport. Embedded clusters and tests use it, and tests can pause or partition the network.
 */
import { assert } from '@torc/base/assert';
import type { Clock } from '@torc/base/ports/clock';
import { FrameTransport, type FrameTransportDeps } from '../transport/frame-transport.ts';
import type { ByteLink } from '../transport/link.ts';
import { MemoryLink, type LinkDeliveryScheduler, type LinkAddresses } from '../transport/memory-link.ts';

interface Acceptor {
  readonly clock: Clock;
  take(link: ByteLink): void;
}

export class MemoryNetwork implements LinkDeliveryScheduler {
  readonly #acceptors = new Map<string, Acceptor>();
  readonly #links = new Set<MemoryLink>();
  #isHeld = false;
  /** Pairs of nodes that are partitioned from each other. */
  readonly #partitions = new Set<string>();
  #held: { readonly route: LinkAddresses; readonly what: () => void }[] = [];

  /** Creates the transport of one node. The address must not be in use. */
  open({ address, ...parts }: Omit<FrameTransportDeps, 'network'>): FrameTransport {
    assert(!this.#acceptors.has(address), `address ${address} is already in use`);
    const { clock } = parts;
    return new FrameTransport({
      ...parts,
      address,
      network: {
        listen: (taker) => void this.#acceptors.set(address, { clock, take: taker }),
        close: () => void this.#acceptors.delete(address),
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
  partition(one: string, other: string): void {
    this.#partitions.add(pairOf(one, other));
  }

  heal(one: string, other: string): void {
    this.#partitions.delete(pairOf(one, other));
    this.#deliverHeld();
  }

  /** Simulates killing the node at this address: it sends nothing more, and its peers see their connections break. */
  killNode(address: string): void {
    this.#acceptors.delete(address);
    this.#held = this.#held.filter(({ route }) => route.from !== address);
    for (const link of this.#links) {
      if (link.route.from === address) link.kill();
      else if (link.route.to === address) link.breakConnection();
    }
  }

  isGone(address: string): boolean {
    return !this.#acceptors.has(address);
  }

  /** Breaks all connections. */
  reset(): void {
    for (const link of this.#links) link.breakConnection();
  }

  /** Runs the delivery callback now, or later if the route is paused or partitioned. */
  deliver(route: LinkAddresses, what: () => void): void {
    if (this.#isHeldBack(route)) this.#held.push({ route, what });
    else what();
  }

  joined(link: MemoryLink): void {
    this.#links.add(link);
  }

  left(link: MemoryLink): void {
    this.#links.delete(link);
  }

  #isHeldBack({ from, to }: LinkAddresses): boolean {
    return this.#isHeld || this.#partitions.has(pairOf(from, to));
  }

  #deliverHeld(): void {
    for (const { route, what } of this.#held.splice(0)) this.deliver(route, what);
  }

  #dial(clock: Clock, route: LinkAddresses): MemoryLink {
    return new MemoryLink(this, clock, route, (near) => {
      const taker = this.#acceptors.get(route.to);
      if (taker === undefined) return undefined;
      const far = MemoryLink.accepted(this, taker.clock, near);
      return { far, take: () => taker.take(far) };
    });
  }
}

function pairOf(one: string, other: string): string {
  return one < other ? `${one}\n${other}` : `${other}\n${one}`;
}
