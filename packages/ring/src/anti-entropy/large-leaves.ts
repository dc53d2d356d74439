/**
 * Narrows a large Merkle leaf down to the key ranges that differ. A leaf covers whole ring positions, so all pages of a
 * collection, and all keys with one hash tag, lie in one leaf.
 *
 * The leader divides its records into ranges, and the follower returns its digest of each. The follower reads later
 * than the leader. That is safe during a catch-up, which sends it every later change anyway.
 */
import { compareKeys, type KeyRange } from '@torc/storage/key';
import type { NoReplyReason, PeerReply } from '../peers/peer-request.ts';
import type { DigestReader, DigestRequest } from './digests.ts';

export interface MerkleLeafSizeLimits {
  /** A differing leaf with more bytes of keys and records is compared again. */
  readonly largeBytes: number;
  readonly rangeBytes: number;
}

export const MERKLE_LEAF_SIZE_LIMITS: MerkleLeafSizeLimits = { largeBytes: 1024 * 1024, rangeBytes: 64 * 1024 };

/** Sizes with which the simulator's small data sets have large leaves. */
export const SIMULATOR_LEAF_SIZE_LIMITS: MerkleLeafSizeLimits = { largeBytes: 256, rangeBytes: 100 };

export interface MerkleLeafComparisonContext {
  readonly digests: DigestReader;
  readonly request: DigestRequest;
  readonly rangeBytes: number;
  /** Requests the follower's digests of the ranges between these keys. */
  ask(bounds: readonly Uint8Array[]): Promise<PeerReply | NoReplyReason>;
}

/** Returns the differing parts of a leaf in key order, or `undefined` if it could not be compared. */
export async function differingKeyRangesOfLeaf(
  leaf: KeyRange,
  comparison: MerkleLeafComparisonContext,
): Promise<KeyRange[] | undefined> {
  const { digests, request, rangeBytes } = comparison;
  const to = leaf.to as Uint8Array;
  const parts: KeyRange[] = [];
  for (let { from } = leaf; compareKeys(from, to) < 0;) {
    const own = await digests.divide(from, to, rangeBytes, request);
    if (own === undefined) return undefined;
    const reply = await comparison.ask(own.bounds);
    if (typeof reply === 'string' || reply.kind !== 'range-digests') return undefined;
    for (const [at, { low, high }] of own.digests.entries()) {
      const theirs = reply.digests[at];
      if (theirs?.low === low && theirs.high === high) continue;
      addRange(parts, { from: own.bounds[at] as Uint8Array, to: own.bounds[at + 1] as Uint8Array });
    }
    from = own.bounds.at(-1) as Uint8Array;
  }
  return parts;
}

/** Appends a range to sorted ranges, and joins it to the last one if they are adjacent. */
function addRange(ranges: KeyRange[], range: KeyRange): void {
  const last = ranges.at(-1);
  const isAdjacent = last?.to !== undefined && compareKeys(last.to, range.from) === 0;
  if (isAdjacent) ranges[ranges.length - 1] = { ...range, from: last.from };
  else ranges.push(range);
}
