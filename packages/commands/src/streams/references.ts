/**
 * What a deletion does about the consumer groups that refer to an entry. A group refers to an entry that it has not
 * read yet, or that is pending in it.
 *
 * - `keepref` deletes the entry, and leaves it pending.
 * - `delref` deletes the entry, and removes it from the pending entries of all groups.
 * - `acked` deletes the entry only if no group refers to it.
 */
import type { Stream } from '@torc/collections/types/stream';
import { StreamGroup } from '@torc/collections/types/stream-group';
import { MAX_ID, type StreamId } from '@torc/collections/types/stream-id';
import { type CommandArgs, isKeywordArg } from '../args.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';

const POLICIES = ['keepref', 'delref', 'acked'] as const;
export type EntryDeletionPolicy = (typeof POLICIES)[number];

export const ENTRY_DELETION_POLICY_SYNTAX = '[KEEPREF | DELREF | ACKED]';

export function parseEntryDeletionPolicyArg(args: CommandArgs, arg: number): EntryDeletionPolicy | undefined {
  for (const policy of POLICIES) if (isKeywordArg(args, arg, policy)) return policy;
  return undefined;
}

/** Searches all groups of a stream. There may be any number of them, so each method can yield between two groups. */
export class GroupsReferringToEntryFinder {
  readonly #stream: Stream;
  readonly #groupCount: number;
  readonly #pace = new YieldPacer();

  constructor(stream: Stream) {
    this.#stream = stream;
    this.#groupCount = StreamGroup.count(stream);
  }

  get hasGroups(): boolean {
    return this.#groupCount > 0;
  }

  /** Returns the greatest ID that every group has read. */
  *lastReadByAll(): TimeSlicedSteps<StreamId> {
    let last = MAX_ID;
    for (let rank = 0; rank < this.#groupCount; rank += 1) {
      const { lastDeliveredId } = StreamGroup.at(this.#stream, rank);
      if (lastDeliveredId.compare(last) < 0) last = lastDeliveredId;
      if (this.#pace.shouldYield(0)) yield;
    }
    return last;
  }

  *isReferenced(id: StreamId): TimeSlicedSteps<boolean> {
    for (let rank = 0; rank < this.#groupCount; rank += 1) {
      if (this.#pace.shouldYield(0)) yield;
      const group = StreamGroup.at(this.#stream, rank);
      if (group.lastDeliveredId.compare(id) < 0 || group.pending(id) !== undefined) return true;
    }
    return false;
  }

  *removePending(id: StreamId): TimeSlicedSteps {
    for (let rank = 0; rank < this.#groupCount; rank += 1) {
      StreamGroup.at(this.#stream, rank).removePending(id);
      if (this.#pace.shouldYield(0)) yield;
    }
  }

  /** Like `removePending`, for the stream's entries up to `last`. Entries that were deleted earlier stay pending. */
  *removePendingThrough(last: StreamId): TimeSlicedSteps {
    const stream = this.#stream;
    const { firstId } = stream;
    for (let rank = 0; rank < this.#groupCount; rank += 1) {
      const group = StreamGroup.at(stream, rank);
      let id = group.pendingFrom(firstId)?.id;
      while (id !== undefined && id.compare(last) <= 0) {
        if (stream.has(id)) group.removePending(id);
        const next = id.next();
        id = next && group.pendingFrom(next)?.id;
        if (this.#pace.shouldYield(0)) yield;
      }
      if (this.#pace.shouldYield(0)) yield;
    }
  }
}
