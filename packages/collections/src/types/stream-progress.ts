/**
 * Computes how many entries a consumer group has read, and how many it still has to read, by the rules of Redis 7.0.
 * Both are `undefined` if deletions, or a position that a client has chosen, make them unknown.
 */
import type { Stream } from './stream.ts';
import { addLong, type Long, type StreamId } from './stream-id.ts';

/** Valid while the stream's entries do not change. */
export class StreamProgress {
  readonly #added: Long;
  readonly #length: number;
  readonly #firstId: StreamId;
  readonly #lastId: StreamId;
  /** The greatest deleted ID, unless it lies before the first entry. */
  readonly #lastGap: StreamId | undefined;

  constructor(stream: Stream) {
    const { firstId, length, maxDeletedId } = stream;
    this.#added = stream.entriesAdded;
    this.#length = length;
    this.#firstId = firstId;
    this.#lastId = stream.lastId;
    const hasGap = length > 0 && !maxDeletedId.isZero && maxDeletedId.compare(firstId) >= 0;
    this.#lastGap = hasGap ? maxDeletedId : undefined;
  }

  /** Returns a group's number of read entries after it has also read the entry `id`. */
  afterReading(id: StreamId, entriesRead: Long | undefined): Long | undefined {
    if (entriesRead !== undefined && !this.#hasGapFrom(id)) return addLong(entriesRead, 1);
    return this.#added === 0 ? entriesRead : this.#addedThrough(id);
  }

  lag(lastDeliveredId: StreamId, entriesRead: Long | undefined): Long | undefined {
    if (this.#added === 0) return 0;
    const isExact = entriesRead !== undefined && !this.#hasGapFrom(lastDeliveredId);
    const read = isExact ? entriesRead : this.#addedThrough(lastDeliveredId);
    return read === undefined ? undefined : addLong(this.#added, -read);
  }

  #hasGapFrom(id: StreamId): boolean {
    return this.#lastGap !== undefined && id.compare(this.#lastGap) <= 0;
  }

  /** The number of entries that were ever added with an ID up to `id`. It is known only at the ends of the stream. */
  #addedThrough(id: StreamId): Long | undefined {
    const toLast = id.compare(this.#lastId);
    if (toLast > 0) return undefined;
    if (toLast === 0 || this.#length === 0) return this.#added;
    const toFirst = id.compare(this.#firstId);
    if (this.#lastGap !== undefined || toFirst > 0) return undefined;
    return addLong(this.#added, (toFirst === 0 ? 1 : 0) - this.#length);
  }
}
