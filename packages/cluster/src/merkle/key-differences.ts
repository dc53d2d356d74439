/** The keys in which two replicas differ, from the digests of the keys below the same leaves. */
import { compareBytes } from '@torc/base/bytes';
import type { Digest } from './tree.ts';

export interface KeyDigest extends Digest {
  /** The engine's key, with bucket and position. */
  readonly key: Uint8Array;
}

export interface KeyDigests {
  /** In the order of their keys. */
  readonly digests: readonly KeyDigest[];
  /** More keys follow the last one. */
  readonly isCut: boolean;
}

export interface KeyDifference {
  readonly key: Uint8Array;
  /** Which replica lacks a record of the key; `neither`: they have different ones. */
  readonly lacking: 'leader' | 'follower' | 'neither';
}

/** Nothing is said of keys behind the end of a list that was cut. */
export function keyDifferences(leader: KeyDigests, follower: KeyDigests): KeyDifference[] {
  const differences: KeyDifference[] = [];
  for (let [i, j] = [0, 0]; ; ) {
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

/** The end of a list comes after every key. */
function orderOf(a: KeyDigest | undefined, b: KeyDigest | undefined): number {
  if (a === undefined || b === undefined) return a === undefined ? 1 : -1;
  return compareBytes(a.key, 0, a.key.length, b.key, 0, b.key.length);
}
