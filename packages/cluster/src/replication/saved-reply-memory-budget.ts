/**
 * Limits the total size of the replies that a node's request logs keep, and of the ids beyond each log's usual number.
 * One busy partition may use far more than an equal share. When the total is exceeded, the logs that use the most lose
 * their oldest requests.
 */
import { assert } from '@torc/base/assert';
import { BYTES_PER_LOGGED_REQUEST, type RequestLog } from './request-log.ts';

/** The total is checked each time that this fraction of the limit has been added. */
const CHECK_SHARE = 1 / 32;

export class SavedReplyMemoryBudget {
  readonly #maxBytes: number;
  readonly #usualIds: number;
  readonly #logs: () => readonly RequestLog[];
  #addedBytes = 0;

  constructor(maxBytes: number, usualIds: number, logs: () => readonly RequestLog[]) {
    this.#maxBytes = maxBytes;
    this.#usualIds = usualIds;
    this.#logs = logs;
  }

  /** Call after a request with a reply of this size has been added to a log. */
  added(bytes: number): void {
    this.#addedBytes += BYTES_PER_LOGGED_REQUEST + bytes;
    if (this.#addedBytes < this.#maxBytes * CHECK_SHARE) return;
    this.#addedBytes = 0;
    const ids = this.#usualIds;
    const logs = this.#logs().toSorted((a, b) => a.excessBytes(ids) - b.excessBytes(ids));
    let leftBytes = this.#maxBytes;
    for (const [at, log] of logs.entries()) {
      log.shrink(ids, leftBytes / (logs.length - at));
      leftBytes -= log.excessBytes(ids);
      assert(leftBytes >= 0, 'the request logs fit into their budget');
    }
  }
}
