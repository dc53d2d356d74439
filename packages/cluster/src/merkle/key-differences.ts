/** Finds the keys in which two replicas differ, by comparing the per-key digests under the same Merkle leaves. */
import { compareBytes } from '@torc/base/bytes';
import type { Digest } from './tree.ts';

export interface KeyDigest extends Digest {
  /** The key as the storage engine stores it, including the database number and the position on the hash ring. */
  readonly key: Uint8Array;
}

export interface KeyDigests {
  /** Sorted by key. */
  readonly digests: readonly KeyDigest[];
  /** Whether the list was truncated. */
  readonly isCut: boolean;
}

export interface KeyDifference {
  readonly key: Uint8Array;
  /** The replica that has no record of the key, or `neither` if both have one and the records differ. */
  readonly lacking: 'leader' | 'follower' | 'neither';
}

/**
 * Returns the keys in which the two replicas differ. If either list of key digests was truncated, the comparison stops
 * at that list's last key.
 */
export function keyDifferences(leader: KeyDigests, follower: KeyDigests): KeyDifference[] {
  const differences: KeyDifference[] = [];
  for (let [i, j] = [0, 0]; ;) {
    const [led, followed] = [leader.digests[i], follower.digests[j]];
    if ((led === undefined && leader.isCut) || (followed === undefined && follower.isCut)) return differences;
    const order = orderOf(led, followed);
    const key = (order <= 0 ? led : followed)?.key;
    if (key === undefined) return differences;
    if (order !== 0) differences.push({ key, lacking: order < 0 ? 'follower' : 'leader' });
    else if (led?.low !== followed?.low || led?.high !== followed?.high) differences.push({ key, lacking: 'neither' });
    if (order <= 0) i += 1;
    if (order >= 0) j += 1;
  }
}

/** Compares two entries by key. `undefined` stands for the end of a list, and sorts after every key. */
function orderOf(a: KeyDigest | undefined, b: KeyDigest | undefined): number {
  if (a === undefined || b === undefined) return a === undefined ? 1 : -1;
  return compareBytes(a.key, 0, a.key.length, b.key, 0, b.key.length);
}
