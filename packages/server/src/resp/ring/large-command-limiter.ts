/**
 * Limits the total size of the large commands that a ring member's clients have in progress. Each one is copied to a
 * leader and its followers. Without a limit, one pipeline of large values would overflow the send queues to those
 * peers, which would delay all other messages and end the replication streams.
 *
 * 1. A forwarded command counts until its leader has replied, and a local one until its changes are committed.
 * 2. A command may start while less than `MAX_BYTES` are in progress, so even one above that size can start.
 * 3. A waiting command has not started, so its deadline does not run. Small commands of other connections never wait.
 */

const MAX_BYTES = 16 * 1024 * 1024;

/** Commands up to this size are not limited. */
export const SMALL_COMMAND_BYTES: number = 512 * 1024;

export class LargeCommandLimiter {
  #bytes = 0;
  /** The commands that have run on this node, with the log batches of their changes, oldest first. */
  readonly #uncommitted: { readonly batch: number; readonly sizeBytes: number }[] = [];
  readonly #waiters: (() => void)[] = [];

  /** Returns `undefined` if a large command may start. Otherwise ask again when the promise has resolved. */
  waitForRoom(): Promise<undefined> | undefined {
    if (this.#bytes < MAX_BYTES) return undefined;
    return new Promise((resolve) => this.#waiters.push(() => resolve(undefined)));
  }

  /** Counts a command that was sent to a leader, until `answered` is called. */
  forwarded(sizeBytes: number): void {
    this.#bytes += sizeBytes;
  }

  answered(sizeBytes: number): void {
    this.#bytes -= sizeBytes;
    if (this.#bytes < MAX_BYTES) for (const wake of this.#waiters.splice(0)) wake();
  }

  /** Counts a command that has run on this node, until its log batch is settled. */
  ranLocally(sizeBytes: number, batch: number): void {
    this.#bytes += sizeBytes;
    this.#uncommitted.push({ batch, sizeBytes });
  }

  /** Call when the log batches up to `batch` are committed or have failed. */
  settled(batch: number): void {
    for (let first = this.#uncommitted[0]; first !== undefined && first.batch <= batch; first = this.#uncommitted[0]) {
      this.#uncommitted.shift();
      this.answered(first.sizeBytes);
    }
  }
}
