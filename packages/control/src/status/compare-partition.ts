/** Compares the replicas of one partition, and returns plain data for `torc verify` and `torc repair` to print. */
import type { KeyDifference } from '@torc/cluster/merkle/key-differences';
import {
  readBucketFromKeyPrefix,
  databaseOfBucket,
  EngineKey,
  isCollectionPageBucket,
  KEY_PREFIX_BYTES,
} from '@torc/storage/key';
import type { FollowerComparisonVerdict } from '@torc/ring/anti-entropy/anti-entropy';
import { Partitions } from '@torc/ring/replication/partitions';
import { collectionIdOfPage, pageNumberOfKey } from '@torc/node/store/collections/page-key';
import type { RingMember } from '../member.ts';

/** Maximum number of differing keys, and of pages, reported per follower. */
const MAX_REPORTED_KEYS = 100;

export interface DifferingKey extends Pick<KeyDifference, 'lacking'> {
  readonly db: number;
  /** Hex-encoded. */
  readonly key: string;
}

export interface DifferingCollectionPage extends Pick<KeyDifference, 'lacking'> {
  readonly db: number;
  /** The collection's id, as `actor:stamp`. */
  readonly collection: string;
  readonly page: number;
}

export interface FollowerComparisonReport {
  readonly node: string;
  readonly verdict: FollowerComparisonVerdict['verdict'];
  /** The number of Merkle leaves that differ, and a sample of the differing keys. */
  readonly leaves: number;
  readonly keys: readonly DifferingKey[];
  /** A sample of the differing pages of collections. Absent if there are none. */
  readonly pages?: readonly DifferingCollectionPage[];
}

export interface PartitionComparisonReport {
  /** Whether this node leads the partition. If it does not, no replicas were compared. */
  readonly isLeader: boolean;
  readonly followers: readonly FollowerComparisonReport[];
}

/** Resolves to `undefined` if the ring has no such partition. */
export async function comparePartition(
  { leaders, node, ring }: RingMember,
  placementClass: string,
  index: number,
  aim: 'verify' | 'repair',
): Promise<PartitionComparisonReport | undefined> {
  const partition = new Partitions(ring.topology).numberAt(placementClass, index);
  if (partition === undefined) return undefined;
  const verdicts = await leaders.antiEntropy.check(partition, aim, 'urgent');
  const followers = (verdicts ?? []).map((one): FollowerComparisonReport => {
    const { leaves, keys } = one.verdict === 'differs' ? one : { leaves: 0, keys: [] };
    const pages = keys.filter(isPage).slice(0, MAX_REPORTED_KEYS).map(differingPageOf);
    return {
      node: node.nameOf(one.follower),
      verdict: one.verdict,
      leaves,
      keys: keys.filter(isClientKey).slice(0, MAX_REPORTED_KEYS).map(differingKeyOf),
      ...(pages.length > 0 && { pages }),
    };
  });
  return { isLeader: verdicts !== undefined, followers };
}

function differingKeyOf({ key, lacking }: KeyDifference): DifferingKey {
  return { db: readBucketFromKeyPrefix(key, 0), key: key.subarray(KEY_PREFIX_BYTES).toHex(), lacking };
}

/** A differing intent or commit record is counted as a differing leaf, but is not listed as a key. */
function isClientKey({ key }: KeyDifference): boolean {
  const bucket = readBucketFromKeyPrefix(key, 0);
  return databaseOfBucket(bucket) === bucket;
}

function isPage({ key }: KeyDifference): boolean {
  return isCollectionPageBucket(readBucketFromKeyPrefix(key, 0));
}

function differingPageOf({ key, lacking }: KeyDifference): DifferingCollectionPage {
  const page = new EngineKey().pointAtEncoded(key, 0, key.length);
  const { actor, stamp } = collectionIdOfPage(page);
  return { db: databaseOfBucket(page.bucket), collection: `${actor}:${stamp}`, page: pageNumberOfKey(page), lacking };
}
