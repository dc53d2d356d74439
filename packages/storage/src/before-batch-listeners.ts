/** The listeners that run right before the open batch of the commit log is written, and may still add entries to it. */

export class BeforeBatchListeners {
  /** Replaced on every change, because a listener may remove itself while it runs. */
  #listeners: readonly (() => void)[] = [];
  #isNotifying = false;

  /** Returns a function that removes the listener. */
  add(listener: () => void): () => void {
    this.#listeners = [...this.#listeners, listener];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener);
    };
  }

  readonly notify = (): void => {
    // A listener may itself commit a write, which calls this function again. Ignore that nested call.
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    try {
      for (const listener of this.#listeners) listener();
    } finally {
      this.#isNotifying = false;
    }
  };
}
