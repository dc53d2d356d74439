/** The type of an exception to the byte-for-byte comparison of replies, and the exceptions that commands share. */
import { formatReplyAsOneLine, formatReplyElementTypes, type ReplyTree } from '@torc/testkit/clients/reply-tree';

export interface DifferenceRule {
  /** The reason for the difference, in one sentence. */
  readonly why: string;
  /** Returns whether the difference is acceptable. Called only for replies whose bytes differ. */
  allows(torc: ReplyTree, redis: ReplyTree, sent: readonly string[]): boolean;
}

export const sameShape = (why: string): DifferenceRule => ({
  why,
  allows: (torc, redis) => formatReplyElementTypes(torc) === formatReplyElementTypes(redis),
});
export const sameKind = (why: string): DifferenceRule => ({ why, allows: (torc, redis) => torc.kind === redis.kind });

export const UNORDERED: DifferenceRule = unorderedRuns(1);

/** For a map, or an array of alternating names and values. */
export const UNORDERED_PAIRS: DifferenceRule = unorderedRuns(2);

/** For HSCAN, SSCAN and ZSCAN. `length` is the number of reply elements for each element of the collection. */
export function scanPageRule(length: number): DifferenceRule {
  const whole = unorderedRuns(length);
  return {
    why: 'cursors and the order of the results are specific to each server; complete scans have the same elements',
    allows(torc, redis, sent) {
      const [ourCursor, ours] = torc.parts;
      const [theirCursor, theirs] = redis.parts;
      if (ours === undefined || theirs === undefined) return false;
      const isWhole = sent[2] === '0' && ourCursor?.text === '0' && theirCursor?.text === '0';
      return isWhole ? whole.allows(ours, theirs, sent) : ours.kind === theirs.kind;
    },
  };
}

function unorderedRuns(length: number): DifferenceRule {
  const sorted = ({ kind, text, parts }: ReplyTree): string => {
    const runs: string[] = [];
    for (let at = 0; at < parts.length; at += length)
      runs.push(
        parts
          .slice(at, at + length)
          .map(formatReplyAsOneLine)
          .join(' '),
      );
    return JSON.stringify([kind, text, runs.sort()]);
  };
  return { why: 'the order of the results differs', allows: (torc, redis) => sorted(torc) === sorted(redis) };
}
