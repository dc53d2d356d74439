/**
 * The protocol number that each other member announced in its latest handshake with this node. Ask here before sending
 * a message, or storing a format, that the previous release does not know.
 *
 * 1. A number is remembered while its member is down, so that a failure neither enables nor disables anything.
 * 2. A member that has not been seen since this node started has no number, and satisfies no minimum.
 */
export { minProtocolOf } from '@torc/cluster/format-upgrades';

export class PeerProtocols {
  #numbers = new Map<number, number | undefined>();
  /** The lowest number of any other member, where one that has not been seen counts as 0. */
  #lowest = 0;

  /** Returns `undefined` for a member that has not been seen, and for this node itself. */
  of(actor: number): number | undefined {
    return this.#numbers.get(actor);
  }

  /** Whether the peer is known to speak at least this protocol. */
  has(actor: number, protocol: number): boolean {
    return (this.#numbers.get(actor) ?? 0) >= protocol;
  }

  /** Whether every other member is known to speak at least this protocol. Costs one comparison. */
  allHave(protocol: number): boolean {
    return this.#lowest >= protocol;
  }

  /** Whether a member has announced a lower protocol. One that has not been seen does not count. */
  anyKnownToLack(protocol: number): boolean {
    return !this.allHave(protocol) && this.lacking(protocol).some((actor) => this.of(actor) !== undefined);
  }

  /** The members that keep `allHave` from being true. `of` tells an older member from one that has not been seen. */
  lacking(protocol: number): number[] {
    return [...this.#numbers.keys()].filter((actor) => !this.has(actor, protocol));
  }

  note(actor: number, protocol: number): void {
    if (!this.#numbers.has(actor)) return;
    this.#numbers.set(actor, protocol);
    this.#findLowest();
  }

  /** Call at the start, and whenever the topology changes. */
  setMembers(others: readonly number[]): void {
    this.#numbers = new Map(others.map((actor) => [actor, this.#numbers.get(actor)]));
    this.#findLowest();
  }

  #findLowest(): void {
    this.#lowest = Math.min(...Array.from(this.#numbers.values(), (protocol) => protocol ?? 0));
  }
}
