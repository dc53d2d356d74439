/**
 * Listeners that run right before the open batch is written, and may still add entries to it.
 */
export class BatchEndings {
  readonly #listeners: (() => void)[] = [];
  #isNotifying = false;

  add(listener: () => void): void {
    this.#listeners.push(listener);
  }

  notify(): void {
    // One of them may write something that has to be durable at once. That goes without being told again.
    if (this.#isNotifying || this.#listeners.length === 0) return;
    this.#isNotifying = true;
    try {
      for (const listener of this.#listeners) listener();
    } finally {
      this.#isNotifying = false;
    }
  }
}
