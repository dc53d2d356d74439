/**
 * Computes how many entries a consumer group has read, and how many it still has to read, by the rules of Redis 8.8.
 * Both are `undefined` if deletions, or a position that a client has chosen, make them unknown.
 */
import type { Stream } from './stream.ts';
import type { StreamGroup } from './stream-group.ts';
import { addInteger64, type NumberOrBigInt64, type StreamId } from './stream-id.ts';

type Position = Pick<StreamGroup, 'lastDeliveredId' | 'entriesRead'>;

/** Valid while the stream's entries do not change. */
export class ConsumerGroupLag {
  readonly #added: NumberOrBigInt64;
  readonly #length: number;
  readonly #firstId: StreamId;
  readonly #lastId: StreamId;
  readonly #maxDeletedId: StreamId;
  /** Whether an entry after the first one may have been deleted. */
  readonly #hasGaps: boolean;

  constructor(stream: Stream) {
    this.#added = stream.entriesAdded;
    this.#length = stream.length;
    this.#firstId = stream.firstId;
    this.#lastId = stream.lastId;
    this.#maxDeletedId = stream.maxDeletedId;
    this.#hasGaps = !this.#maxDeletedId.isZero && this.#maxDeletedId.compare(this.#firstId) >= 0;
  }

  /** Returns a group's number of read entries after it has also read the next entry, `id`. */
  afterReading(id: StreamId, { lastDeliveredId, entriesRead }: Position): NumberOrBigInt64 | undefined {
    // If the group is behind the first entry, trimming may have removed entries that it never read.
    const isContiguous = lastDeliveredId.compare(this.#firstId) >= 0 && !this.#hasDeletionFrom(lastDeliveredId);
    if (entriesRead !== undefined && isContiguous) return addInteger64(entriesRead, 1);
    return this.#added === 0 ? entriesRead : this.#addedThrough(id);
  }

  lag({ lastDeliveredId, entriesRead }: Position): NumberOrBigInt64 | undefined {
    if (this.#added === 0 || this.#length === 0) return 0;
    if (!this.#hasGaps && lastDeliveredId.compare(this.#firstId) < 0) return this.#length;
    const isExact = entriesRead !== undefined && !this.#hasDeletionFrom(lastDeliveredId);
    const read = isExact ? entriesRead : this.#addedThrough(lastDeliveredId);
    return read === undefined ? undefined : addInteger64(this.#added, -read);
  }

  #hasDeletionFrom(id: StreamId): boolean {
    return !this.#maxDeletedId.isZero && id.compare(this.#maxDeletedId) <= 0;
  }

  /** The number of entries that were ever added with an ID up to `id`. It is known only at the ends of the stream. */
  #addedThrough(id: StreamId): NumberOrBigInt64 | undefined {
    if (id.compare(this.#maxDeletedId) < 0) return undefined;
    if (id.compare(this.#lastId) === 0) return this.#added;
    return !this.#hasGaps && id.compare(this.#firstId) === 0 ? addInteger64(this.#added, 1 - this.#length) : undefined;
  }
}
