/**
 * A link between two nodes of one process. Writes are delivered at the end of the event-loop turn, so callbacks are
 * never re-entrant. Chunks are not copied.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { ByteLink, LinkEndReason, LinkEvents } from './link.ts';

/** The sender's and receiver's addresses. */
export interface LinkAddresses {
  readonly from: string;
  readonly to: string;
}

/** Delivers events between the two ends of a link. */
export interface LinkDeliveryScheduler {
  /** Runs the delivery callback now or later, preserving the order on each route. */
  deliver(route: LinkAddresses, what: () => void): void;
  joined(link: MemoryLink): void;
  left(link: MemoryLink): void;
}

/** The accepting end of a new link. Calling `take` delivers it to the listening node as an incoming link. */
export interface AcceptingLinkEnd {
  readonly far: MemoryLink;
  take(): void;
}

export class MemoryLink implements ByteLink {
  readonly route: LinkAddresses;
  readonly #network: LinkDeliveryScheduler;
  readonly #clock: Clock;
  /** Looks up the remote end of an outgoing link. Undefined for an incoming link, whose remote end is already known. */
  readonly #dial: ((near: MemoryLink) => AcceptingLinkEnd | undefined) | undefined;
  #other: MemoryLink | undefined;
  #events: LinkEvents | undefined;
  /** Whether this end has stopped sending. */
  #isStopped = false;

  constructor(
    network: LinkDeliveryScheduler,
    clock: Clock,
    route: LinkAddresses,
    dial?: (near: MemoryLink) => AcceptingLinkEnd | undefined,
  ) {
    this.route = route;
    this.#network = network;
    this.#clock = clock;
    this.#dial = dial;
    network.joined(this);
  }

  static accepted(network: LinkDeliveryScheduler, clock: Clock, other: MemoryLink): MemoryLink {
    const { from, to } = other.route;
    const link: MemoryLink = new MemoryLink(network, clock, { from: to, to: from });
    link.#other = other;
    return link;
  }

  begin(events: LinkEvents): void {
    this.#events = events;
    if (this.#dial !== undefined) this.#later(() => this.#connect());
  }

  write(chunks: readonly Uint8Array[], done: () => void): void {
    this.#later(() => {
      if (this.#isStopped) return;
      for (const chunk of chunks) this.#other?.receive(chunk);
      done();
    });
  }

  finish(): void {
    this.#events = undefined;
    this.#later(() => this.#leave());
  }

  destroy(): void {
    this.#events = undefined;
    this.#isStopped = true;
    this.#later(() => this.#leave());
  }

  /** Simulates a connection failure: this end of the link stops sending, and reports that the link is broken. */
  breakConnection(): void {
    this.#isStopped = true;
    this.#clock.onTurnEnd(() => this.end('broken'));
  }

  /** Stops this end without notifying its owner, which has been killed. */
  kill(): void {
    this.#events = undefined;
    this.#isStopped = true;
    this.#network.left(this);
  }

  /** Delivers a chunk that the other end of the link has written. */
  receive(chunk: Uint8Array): void {
    this.#events?.data(chunk);
  }

  /** Closes this end, and reports the reason to its owner. */
  end(how: LinkEndReason): void {
    const events = this.#events;
    this.#events = undefined;
    this.#isStopped = true;
    this.#network.left(this);
    events?.ended(how);
  }

  #connect(): void {
    if (this.#isStopped) return;
    const found = this.#dial?.(this);
    if (found === undefined) {
      this.end('refused');
      return;
    }
    this.#other = found.far;
    found.take();
    this.#later(() => this.#events?.connected());
  }

  /** Closes this end. The other end is notified after all data in transit has arrived. */
  #leave(): void {
    this.#isStopped = true;
    this.#network.left(this);
    this.#other?.end('broken');
  }

  #later(what: () => void): void {
    this.#clock.onTurnEnd(() => this.#network.deliver(this.route, what));
  }
}
