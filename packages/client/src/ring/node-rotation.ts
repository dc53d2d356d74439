/**
 * Chooses the nodes for a connection that any node can serve. It alternates between the addresses that are known to
 * work and the others: the former may have failed, and the latter may all lie behind a firewall.
 */
import type { RingEndpoints } from './endpoints.ts';

export class NodeRotation {
  readonly #endpoints: RingEndpoints;
  readonly #turns: { known: number; other: number };
  /** The addresses that were returned since the last `restart`. */
  readonly #tried = new Set<string>();
  #prefersKnown = true;

  /** `fraction` selects the first node, so that the connections of many clients spread over the ring. */
  constructor(endpoints: RingEndpoints, fraction: number) {
    this.#endpoints = endpoints;
    const turn = Math.floor(fraction * endpoints.inOrder(undefined).length);
    this.#turns = { known: turn, other: turn };
  }

  get hasTriedAll(): boolean {
    return this.#endpoints.inOrder(undefined).every(({ address }) => this.#tried.has(address));
  }

  next(): string {
    const all = this.#endpoints.inOrder(undefined);
    // The seeds are always known.
    const isKnown = this.#prefersKnown || all.every(({ isKnownRoute }) => isKnownRoute);
    const addresses = all.flatMap(({ address, isKnownRoute }) => (isKnownRoute === isKnown ? address : [])).sort();
    const address = addresses[this.#turns[isKnown ? 'known' : 'other']++ % addresses.length] as string;
    this.#prefersKnown = !isKnown;
    this.#tried.add(address);
    return address;
  }

  /** Makes the next attempt use a known address. Call it for a connection that has worked. */
  restart(): void {
    this.#prefersKnown = true;
    this.#tried.clear();
  }
}
