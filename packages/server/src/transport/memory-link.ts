/**
 * A link between two nodes of one process. What one end writes reaches the other at the end of the turn, so that nobody is
 * called from within a call. Chunks are read where they lie.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { ByteLink, LinkEnd, LinkEvents } from './link.ts';

/** From whom to whom an end sends, by their addresses. */
export interface Route {
  readonly from: string;
  readonly to: string;
}

/** How things get from one end to the other. */
export interface Deliveries {
  /** Carries it out, now or later; always in the order in which it was asked to, for each route. */
  deliver(route: Route, what: () => void): void;
  joined(link: MemoryLink): void;
  left(link: MemoryLink): void;
}

/** The end that was dialed; `take` hands it to its owner. */
export interface FarEnd {
  readonly far: MemoryLink;
  take(): void;
}

export class MemoryLink implements ByteLink {
  readonly route: Route;
  readonly #network: Deliveries;
  readonly #clock: Clock;
  /** Finds the other end; of the end that came in it is there already. */
  readonly #dial: ((near: MemoryLink) => FarEnd | undefined) | undefined;
  #other: MemoryLink | undefined;
  #events: LinkEvents | undefined;
  /** Nothing more comes out of this end. */
  #isCut = false;

  constructor(network: Deliveries, clock: Clock, route: Route, dial?: (near: MemoryLink) => FarEnd | undefined) {
    this.route = route;
    this.#network = network;
    this.#clock = clock;
    this.#dial = dial;
    network.joined(this);
  }

  static taken(network: Deliveries, clock: Clock, other: MemoryLink): MemoryLink {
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
      if (this.#isCut) return;
      for (const chunk of chunks) this.#other?.receive(chunk);
      done();
    });
  }

  finish(): void {
    this.#events = undefined;
    this.#later(() => this.#leave());
  }

  cut(): void {
    this.#events = undefined;
    this.#isCut = true;
    this.#later(() => this.#leave());
  }

  /** This end breaks: its owner hears of it. */
  breakOff(): void {
    this.#isCut = true;
    this.#clock.onTurnEnd(() => this.end('broken'));
  }

  /** The owner of this end is gone: nobody is left to hear of it, and nothing more comes out. */
  perish(): void {
    this.#events = undefined;
    this.#isCut = true;
    this.#network.left(this);
  }

  /** From the other end. */
  receive(chunk: Uint8Array): void {
    this.#events?.data(chunk);
  }

  /** It is over, and the owner hears how. */
  end(how: LinkEnd): void {
    const events = this.#events;
    this.#events = undefined;
    this.#isCut = true;
    this.#network.left(this);
    events?.ended(how);
  }

  #connect(): void {
    if (this.#isCut) return;
    const found = this.#dial?.(this);
    if (found === undefined) {
      this.end('refused');
      return;
    }
    this.#other = found.far;
    found.take();
    this.#later(() => this.#events?.connected());
  }

  /** This end is gone: the other hears it when all that was on the way has arrived. */
  #leave(): void {
    this.#isCut = true;
    this.#network.left(this);
    this.#other?.end('broken');
  }

  #later(what: () => void): void {
    this.#clock.onTurnEnd(() => this.#network.deliver(this.route, what));
  }
}
