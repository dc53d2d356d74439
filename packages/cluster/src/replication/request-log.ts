/**
 * Records the ids and replies of the forwarded requests that recently changed a partition, so that a request that is
 * retried after a failover does not run twice. This corresponds to Raft's client sessions.
 *
 * 1. The log has every such request that ran after the timestamp `since`. The log is kept only in memory, so at startup
 *    `since` is set above the timestamps of all appends on disk.
 * 2. If a request was first sent after `since` and is not in the log, it never ran. This follows from rule 1, because a
 *    request always runs at a later timestamp than it was sent: every message advances its receiver's logical clock.
 * 3. When a catch-up undoes uncommitted writes, their requests and replies are removed from the log.
 * 4. Only the newest replies are kept, because a reply is needed only while its client still waits. A reply for which a
 *    client may still wait is exempt from the limits of its partition, and so are all later ids
 *    (`saved-reply-memory-budget.ts`).
 * 5. A node keeps up to a million ids. They are stored in a typed array, because objects would cause long GC pauses.
 */
import { assert } from '@torc/base/assert';
import { ByteWriter } from '@torc/base/byte-writer';
import type { RequestId, SavedReply, LoggedRequest } from './messages.ts';
import { comparePositions, type LogPosition } from './position.ts';
import type { Term } from './term.ts';

export const EMPTY_SAVED_REPLY: SavedReply = new Uint8Array(0);

/**
 * Each logged request takes six consecutive numbers in a typed array; these are the offsets of its fields. The field at
 * `REPLY_AT` locates the request's reply: it holds the total size of all earlier replies.
 */
const [NODE, BOOT, COUNT, STAMP, NUMBER, REPLY_AT] = [0, 1, 2, 3, 4, 5] as const;
const FIELDS = 6;
export const BYTES_PER_LOGGED_REQUEST: number = FIELDS * Float64Array.BYTES_PER_ELEMENT;

/** Bounds the ids that recent replies keep, as a multiple of the usual limit, because a lookup is a linear search. */
const MAX_EXCESS = 16;

/** Ids are dropped once they exceed their limit by this fraction, because each drop moves all the others. */
const DROP_SHARE = 1 / 4;

const MIN_SLACK_BYTES = 4096;
const NO_ROWS = new Float64Array(0);

/**
 * The result of looking up a request id. `new`: the request never ran. `done`: it ran at the log position `at`. `lost`:
 * the request is older than the log, so it may or may not have run.
 */
export type RequestLookupResult =
  { readonly was: 'new' | 'lost' } | { readonly was: 'done'; readonly at: LogPosition; readonly reply: SavedReply };

export interface RequestLogLimits {
  /** Maximum number of request ids kept per partition. */
  readonly maxRequestIds: number;
  /** Maximum total size of the replies kept per partition. */
  readonly replyBytes: number;
  /** How long a reply is exempt from both limits. */
  readonly retryMs: number;
}

export class RequestLog {
  #rows = NO_ROWS;
  #count = 0;
  /** For each Raft term, the index in this log (`row`) of the first request that was logged during that term. */
  #terms: { readonly term: Term; readonly row: number }[] = [];
  /**
   * Speeds up lookups of request ids. An id includes the sender's boot number and a counter, and this maps each boot
   * number to the highest counter logged with it. An id with a higher counter cannot be in the log, so no search is
   * needed. That is the case for nearly all hinted writes.
   */
  readonly #highest = new Map<number, number>();
  #since: number;
  readonly #replies = new ByteWriter(EMPTY_SAVED_REPLY);
  /** Total size of the replies dropped from the front of `#replies`. */
  #droppedBytes = 0;
  /** The index of the oldest request whose reply is still stored. */
  #firstReply = 0;
  /** No request before this index has a reply that is exempt from the limits. */
  #firstRecent = 0;

  constructor(since: number) {
    this.#since = since;
  }

  get since(): number {
    return this.#since;
  }

  get replyBytes(): number {
    return this.#replies.end - this.#replyAt(this.#firstReply);
  }

  /** Bytes used by the saved replies, and by the request ids in excess of `max` entries. */
  excessBytes(max: number): number {
    return this.replyBytes + Math.max(0, this.#count - max) * BYTES_PER_LOGGED_REQUEST;
  }

  add({ node, boot, count }: RequestId, { term, number }: LogPosition, stamp: number, reply: SavedReply): void {
    const at = this.#count * FIELDS;
    if (at === this.#rows.length) {
      const larger = new Float64Array((this.#count + (this.#count >> 2) + 16) * FIELDS);
      larger.set(this.#rows);
      this.#rows = larger;
    }
    assert(
      this.#count === 0 || this.#terms.at(-1)?.term !== term || this.#field(this.#count - 1, NUMBER) <= number,
      'I6: requests are logged in the order of their appends',
    );
    if (this.#terms.at(-1)?.term !== term) this.#terms.push({ term, row: this.#count });
    const rows = this.#rows;
    rows[at + NODE] = node;
    rows[at + BOOT] = boot;
    rows[at + COUNT] = count;
    rows[at + STAMP] = stamp;
    rows[at + NUMBER] = number;
    rows[at + REPLY_AT] = this.#droppedBytes + this.#replies.end;
    if (reply.length > 0) this.#replies.raw(reply);
    if (count > (this.#highest.get(boot) ?? -1)) this.#highest.set(boot, count);
    this.#count += 1;
  }

  /** Lists the requests after a log position. Only the newest `replyBytes` of their replies are included. */
  after(position: LogPosition, replyBytes: number = Number.POSITIVE_INFINITY): LoggedRequest[] {
    const requests: LoggedRequest[] = [];
    for (let row = this.#firstAfter(position); row < this.#count; row += 1) {
      const id = { node: this.#field(row, NODE), boot: this.#field(row, BOOT), count: this.#field(row, COUNT) };
      const reply = this.#replies.end - this.#replyAt(row) > replyBytes ? EMPTY_SAVED_REPLY : this.#replyOf(row);
      requests.push({ id, stamp: this.#field(row, STAMP), reply });
    }
    return requests;
  }

  /**
   * Discards the requests logged after the log position `commit`, and adds the leader's `requests` in their place.
   * `since` is the timestamp from which the leader's request log is complete. This log can no longer count as complete
   * before that time.
   */
  replaceAfter(commit: LogPosition, at: LogPosition, requests: readonly LoggedRequest[], since: number): void {
    const kept = this.#firstAfter(commit);
    const endBytes = this.#replyAt(kept);
    this.#replies.end = Math.max(endBytes, 0);
    this.#droppedBytes += Math.min(endBytes, 0);
    this.#count = kept;
    this.#firstReply = Math.min(this.#firstReply, kept);
    this.#firstRecent = Math.min(this.#firstRecent, kept);
    this.#terms = this.#terms.filter(({ row }) => row < kept);
    for (const { id, stamp, reply } of requests) this.add(id, at, stamp, reply);
    this.#since = Math.max(this.#since, since);
  }

  find({ node, boot, count }: RequestId, firstSent: number): RequestLookupResult {
    const rows = this.#rows;
    const last = count > (this.#highest.get(boot) ?? -1) ? -1 : this.#count - 1;
    for (let row = last, at = row * FIELDS; row >= 0; row -= 1, at -= FIELDS) {
      if (rows[at + COUNT] !== count || rows[at + NODE] !== node || rows[at + BOOT] !== boot) continue;
      return { was: 'done', at: this.#positionOf(row), reply: this.#replyOf(row) };
    }
    return { was: firstSent > this.#since ? 'new' : 'lost' };
  }

  /** Evicts the oldest ids and replies that exceed the limits, up to the first reply from `recentStamp` or later. */
  trim(max: number, replyBytes: number, recentStamp: number = Number.POSITIVE_INFINITY): void {
    // Ids are dropped in batches, so most calls have nothing to evict.
    if (this.#count < max * (1 + DROP_SHARE) && this.#replies.end <= replyBytes) return;
    while (this.#firstRecent < this.#count && !this.#hasReplySince(this.#firstRecent, recentStamp)) {
      this.#firstRecent += 1;
    }
    const kept = Math.min(Math.max(max, this.#count - this.#firstRecent), MAX_EXCESS * max);
    if (this.#count - kept >= kept * DROP_SHARE) this.#drop(this.#count - kept);
    this.#trimReplies(Math.max(replyBytes, this.#replies.end - this.#replyAt(this.#firstRecent)));
  }

  /** Evicts the oldest ids and replies, whatever their age, until `excessBytes(max)` is at most `maxBytes`. */
  shrink(max: number, maxBytes: number): void {
    const bytesFrom = (row: number): number =>
      this.#replies.end -
      this.#replyAt(Math.max(row, this.#firstReply)) +
      (this.#count - row - max) * BYTES_PER_LOGGED_REQUEST;
    let first = 0;
    while (this.#count - first > max && bytesFrom(first) > maxBytes) first += 1;
    if (first > 0) this.#drop(first);
    this.#trimReplies(maxBytes);
  }

  #hasReplySince(row: number, stamp: number): boolean {
    return this.#field(row, STAMP) >= stamp && row >= this.#firstReply && this.#replyAt(row + 1) > this.#replyAt(row);
  }

  /** Evicts the oldest replies, until the others total at most `replyBytes`. */
  #trimReplies(replyBytes: number): void {
    while (this.replyBytes > replyBytes) this.#firstReply += 1;
    // Reclaim the space of evicted requests only once enough has accumulated, because doing so copies all remaining
    // data.
    const unusedBytes = this.#replyAt(this.#firstReply);
    if (unusedBytes <= Math.min(replyBytes, this.replyBytes + MIN_SLACK_BYTES) / 4) return;
    const replies = this.#replies;
    replies.bytes.copyWithin(0, unusedBytes, replies.end);
    replies.end -= unusedBytes;
    this.#droppedBytes += unusedBytes;
    if (replies.bytes.length > 4 * (replies.end + MIN_SLACK_BYTES))
      replies.bytes = replies.bytes.slice(0, 2 * replies.end);
  }

  keepNewest(max: number): void {
    if (this.#count > max) this.#drop(this.#count - max);
  }

  /** Fills this log, which must be empty, from another. */
  copyFrom(other: RequestLog): void {
    assert(this.#count === 0 && this.#replies.end === 0, 'only an empty request log is filled from another');
    this.#rows = other.#rows.slice(0, other.#count * FIELDS);
    this.#count = other.#count;
    this.#terms = [...other.#terms];
    for (const [boot, count] of other.#highest) this.#highest.set(boot, count);
    this.#since = other.#since;
    this.#replies.raw(other.#replies.written);
    this.#droppedBytes = other.#droppedBytes;
    this.#firstReply = other.#firstReply;
  }

  #drop(count: number): void {
    for (let row = 0; row < count; row += 1) this.#since = Math.max(this.#since, this.#field(row, STAMP));
    this.#rows.copyWithin(0, count * FIELDS, this.#count * FIELDS);
    this.#count -= count;
    this.#firstReply = Math.max(this.#firstReply - count, 0);
    this.#firstRecent = Math.max(this.#firstRecent - count, 0);
    const first = this.#terms.findLastIndex(({ row }) => row <= count);
    this.#terms = this.#terms.slice(first).map(({ term, row }) => ({ term, row: Math.max(row - count, 0) }));
  }

  #firstAfter(position: LogPosition): number {
    let row = this.#count;
    while (row > 0 && comparePositions(this.#positionOf(row - 1), position) > 0) row -= 1;
    return row;
  }

  #positionOf(row: number): LogPosition {
    return { term: this.#terms.findLast((first) => first.row <= row)?.term as Term, number: this.#field(row, NUMBER) };
  }

  #replyOf(row: number): SavedReply {
    return row < this.#firstReply
      ? EMPTY_SAVED_REPLY
      : this.#replies.bytes.slice(this.#replyAt(row), this.#replyAt(row + 1));
  }

  #replyAt(row: number): number {
    return row < this.#count ? this.#field(row, REPLY_AT) - this.#droppedBytes : this.#replies.end;
  }

  #field(row: number, field: number): number {
    return this.#rows[row * FIELDS + field] as number;
  }
}

export function requestIdText({ node, boot, count }: RequestId): string {
  return `${node}.${boot}.${count}`;
}
