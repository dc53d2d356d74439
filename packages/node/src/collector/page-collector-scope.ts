/** Defines which pages a node's collector frees and how it writes, on a standalone node or as a leader. */
import { type KeyRange, collectionPageBucketOf } from '@torc/storage/key';
import type { Bucket } from '../bucket.ts';
import type { ExpirySweepScope } from '../expiry/expiry-sweep-scope.ts';
import { keyRangeOfBucket } from '../store/ranges.ts';

export interface PageCollectorScope extends Pick<ExpirySweepScope, 'confirmTime'> {
  /** Whether damaged pages can be rebuilt from other nodes. */
  readonly hasReplicas: boolean;
  /** The key ranges that this node is responsible for. Those outside the page buckets are ignored. */
  ranges(): readonly KeyRange[];
  /**
   * Returns a token for the current term, which stays the same while this node is the only writer at the position.
   * Returns `later` if this node leads the partition but may not write now, and `elsewhere` if it does not lead it.
   */
  termAt(db: number, position: number): object | 'later' | 'elsewhere';
  isSamePartition(db: number, position: number, other: number): boolean;
  /** Runs `work`, whose writes form one entry. `termAt` must have returned a term in the same synchronous step. */
  write(db: number, position: number, work: () => void): void;
}

export function standalonePageCollectorScope(buckets: readonly Bucket[], expiry: ExpirySweepScope): PageCollectorScope {
  const term = {};
  return {
    hasReplicas: false,
    confirmTime: (ownMs) => expiry.confirmTime(ownMs),
    ranges: () => buckets.map(({ db }) => keyRangeOfBucket(collectionPageBucketOf(db))),
    termAt: () => term,
    isSamePartition: () => true,
    write: (_db, _position, work) => work(),
  };
}
