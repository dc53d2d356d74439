/** Defines whose pages a node's collector frees and how it writes, on a standalone node or as a leader. */
import { assert } from '@torc/base/assert';
import { bucketAt, isPageBucket, type KeyRange, pageBucketOf } from '@torc/storage/key';
import type { Bucket } from '../bucket.ts';
import type { ExpiryScope } from '../expiry/expiry-scope.ts';
import type { LeaderRing } from '../replication/leader-ring.ts';
import type { Router } from '../routing/router.ts';
import { bucketRange } from '../store/ranges.ts';

export interface CollectorScope extends Pick<ExpiryScope, 'confirmTime'> {
  /** The key ranges that this node is responsible for. Those outside the page buckets are ignored. */
  ranges(): readonly KeyRange[];
  /**
   * Returns an object that stays the same while only this node writes at the position. Returns `later` if this node
   * leads the partition but may not write now, and `elsewhere` if it does not lead it.
   */
  termAt(db: number, position: number): object | 'later' | 'elsewhere';
  isSamePartition(db: number, position: number, other: number): boolean;
  /** Runs `work`, whose writes form one entry. `termAt` must have returned a term in the same synchronous step. */
  write(db: number, position: number, work: () => void): void;
}

export function standaloneCollectorScope(buckets: readonly Bucket[], expiry: ExpiryScope): CollectorScope {
  const term = {};
  return {
    confirmTime: (ownMs) => expiry.confirmTime(ownMs),
    ranges: () => buckets.map(({ db }) => bucketRange(pageBucketOf(db))),
    termAt: () => term,
    isSamePartition: () => true,
    write: (_db, _position, work) => work(),
  };
}

interface LeaderParts {
  readonly leaders: LeaderRing;
  readonly router: Router;
}

export function leaderCollectorScope(actor: number, parts: LeaderParts, expiry: ExpiryScope): CollectorScope {
  const { leaders, router } = parts;
  const leads = (partition: number): boolean => leaders.trusted?.leaderOf(partition) === actor;
  return {
    confirmTime: (ownMs) => expiry.confirmTime(ownMs),
    ranges: () =>
      [...leaders.partitions.all()].flatMap(({ partition }) =>
        leads(partition) ? leaders.partitions.rangesOf(partition) : [],
      ),
    termAt(db, position) {
      const partition = leaders.partitions.at(db, position);
      const leadership = leaders.trusted;
      if (partition === undefined || leadership?.leaderOf(partition) !== actor) return 'elsewhere';
      const canWrite = leadership.canRun(partition) && router.routes.hasMajority(partition);
      return (canWrite ? leadership.termOf(partition) : undefined) ?? 'later';
    },
    isSamePartition: (db, position, other) => leaders.partitions.at(db, position) === leaders.partitions.at(db, other),
    write(db, position, work) {
      const hasRun = router.writeAside(leaders.partitions.at(db, position) as number, work);
      assert(hasRun, 'the collector writes only as the leader');
    },
  };
}

export function isPageRange({ from }: KeyRange): boolean {
  return isPageBucket(bucketAt(from, 0));
}
