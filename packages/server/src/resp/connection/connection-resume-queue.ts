/**
 * A fair queue of connections that were paused because the time budget for commands in one event-loop turn was used
 * up. A connection that did not get to run any command in that turn has priority over one that did. Connections with
 * the same priority resume in arrival order.
 */
export class ConnectionResumeQueue<C> {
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
   * Resumes queued connections for as long as `mayGoOn` returns true. Returns `false` if some are still queued; the
   * next call resumes those first.
   *
   * The queue has two groups. Connections that were paused before running any command resume first. Then `between`
   * is called, and the connections that were paused after running commands resume.
   */
  run(resume: (one: C) => void, mayGoOn: () => boolean, between: () => void): boolean {
    const behind = [...this.#behind];
    const all = [...this.#first, ...behind];
    for (const one of behind) this.#first.add(one);
    this.#behind.clear();
    for (const one of all) {
      if (!mayGoOn()) return false;
      if (one === behind[0]) between();
      // The connection may have closed in the meantime.
      if (this.#first.delete(one)) resume(one);
    }
    return true;
  }
}
