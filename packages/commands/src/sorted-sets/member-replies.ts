/** Writes lists of members, with or without their scores. */
import type { ByteSpan } from '@torc/collections/pages/span';
import type { MemberCursor, SortedSet } from '@torc/collections/types/sorted-set';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { replyWithBulkString } from '../collection-access.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import type { RankRange } from './access.ts';
import { replyScore } from './scores.ts';

/** With `flat`, members and scores alternate in one array. With `pairs`, each member has its own array. */
export type MemberScoreLayout = 'members' | 'flat' | 'pairs';

export function memberScoreLayoutOf(reply: ReplyBuffer, withScores: boolean): MemberScoreLayout {
  if (!withScores) return 'members';
  return reply.protocol === 3 ? 'pairs' : 'flat';
}

export function writeMemberArrayHeader(reply: ReplyBuffer, layout: MemberScoreLayout, count: number): void {
  reply.array(layout === 'flat' ? 2 * count : count);
}

export function replyMember(reply: ReplyBuffer, layout: MemberScoreLayout, member: ByteSpan, score: number): void {
  if (layout === 'pairs') reply.array(2);
  replyWithBulkString(reply, member);
  if (layout !== 'members') replyScore(reply, score);
}

/** Returns a cursor that starts at the lowest of these ranks, or at the highest if it walks in reverse. */
export function cursorOverRanks(set: SortedSet, { first, count }: RankRange, isReverse: boolean): MemberCursor {
  return set.from(isReverse ? first + count - 1 : first, isReverse);
}

export function* replyMembers(
  reply: ReplyBuffer,
  layout: MemberScoreLayout,
  members: MemberCursor,
  count: number,
): TimeSlicedSteps {
  writeMemberArrayHeader(reply, layout, count);
  for (let done = 1; done <= count; done += 1) {
    members.next();
    if (layout === 'members') replyWithBulkString(reply, members.member);
    else replyMember(reply, layout, members.member, members.score);
    if (done % ENTRIES_PER_YIELD === 0) yield;
  }
}
