/**
 * The features that each member announced in its latest handshake with this node. They are remembered while the member
 * is down, so that the failure of a member neither enables nor disables a feature.
 */
export class KnownPeerFeatures {
  readonly #announced = new Map<number, readonly string[]>();
  /** Caches the results of `lacking`, which is called for every command that needs a feature. */
  readonly #lacking = new Map<string, readonly number[]>();

  note(actor: number, features: readonly string[]): void {
    this.#announced.set(actor, features);
    this.#lacking.clear();
  }

  /** Call when a member has left the ring. */
  forget(actor: number): void {
    this.#announced.delete(actor);
    this.#lacking.clear();
  }

  /** Whether the member is known to have a feature. */
  has(actor: number, feature: string): boolean {
    return this.#announced.get(actor)?.includes(feature) === true;
  }

  /** Returns the members that lack a feature. A member that has not been connected since the start is not listed. */
  lacking(feature: string): readonly number[] {
    let actors = this.#lacking.get(feature);
    if (actors === undefined) {
      actors = [...this.#announced].filter(([, features]) => !features.includes(feature)).map(([actor]) => actor);
      this.#lacking.set(feature, actors);
    }
    return actors;
  }
}
