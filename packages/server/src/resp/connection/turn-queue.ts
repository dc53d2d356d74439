/**
 * Connections that stopped and go on in a later turn. Those that have run nothing since they came go first, in the order in which they
 * came; one that had its share and has more to do stands behind them.
 */
export class TurnQueue<C> {
  readonly #first = new Set<C>();
  readonly #behind = new Set<C>();

  get isEmpty(): boolean {
    return this.#first.size === 0 && this.#behind.size === 0;
  }

  add(one: C, hadShare: boolean): void {
    if (this.#first.has(one) || this.#behind.has(one)) return;
    (hadShare ? this.#behind : this.#first).add(one);
  }

  delete(one: C): void {
    this.#first.delete(one);
    this.#behind.delete(one);
  }

  /**
   * Lets those that stand here go on, until `mayGoOn` says no: then some are left, which go first next time, and the answer is `false`.
   * `between` comes before the first that had its share.
   */
  run(resume: (one: C) => void, mayGoOn: () => boolean, between: () => void): boolean {
    const behind = [...this.#behind];
    const all = [...this.#first, ...behind];
    for (const one of behind) this.#first.add(one);
    this.#behind.clear();
    for (const one of all) {
      if (!mayGoOn()) return false;
      if (one === behind[0]) between();
      // It may have gone meanwhile.
      if (this.#first.delete(one)) resume(one);
    }
    return true;
  }
}
