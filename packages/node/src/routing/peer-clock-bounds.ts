/**
 * Lower bounds of the monotonic clocks of peers. A forwarded command says by its receiver's own clock when it was sent,
 * so a leader can tell one that was under way for too long, however the wall clocks differ.
 */

/** A peer's clock is taken to run at least so fast, compared with this node's. */
const LEAST_RATE = 0.99;

export class PeerClockBounds {
  readonly #readings = new Map<number, { readonly theirsMs: number; readonly oursMs: number }>();

  /** A time that the peer's clock has passed; 0 before the peer told any. */
  at(node: number, nowMs: number): number {
    const readings = this.#readings.get(node);
    return readings === undefined ? 0 : readings.theirsMs + LEAST_RATE * (nowMs - readings.oursMs);
  }

  heard(node: number, theirsMs: number, nowMs: number): void {
    if (theirsMs > this.at(node, nowMs)) this.#readings.set(node, { theirsMs, oursMs: nowMs });
  }

  /** The next connection may reach another process, with another clock. */
  forget(node: number): void {
    this.#readings.delete(node);
  }
}
