/**
 * Gives new stamps to the hints that a node made after its disk and its clock were set back. Their old stamps may be
 * below the tombstone horizon, and the node may have used them before for other writes.
 */
import type { Dot } from '@torc/base/record/dot';
import { mergeRecords } from '@torc/base/record/merge';
import { compareSiblings, lastWriteWinsStamp, type TorcRecord } from '@torc/base/record/record';
import { unionVectors } from '@torc/base/record/version-vector';

export interface Restamping {
  /** The actor of this node's hints. */
  readonly actor: number;
  /** The lowest stamp of the hints. The actor's dots from this one on belong to them. */
  readonly firstStamp: number;
  /** Returns the stamp by which a write is ranked from now on. */
  rankOf(stamp: number): number;
  /** Issues a stamp above all ranks and all stamps that the ring has seen. */
  nextStamp(): number;
}

/** Merges the records of one key's hints, and replaces their dots. The result supersedes what the hints superseded. */
export function restampedRecord(records: readonly TorcRecord[], restamping: Restamping): TorcRecord {
  const { actor, firstStamp } = restamping;
  const merged = records.reduce((all, record) => mergeRecords(all, record));
  const isNew = (dot: Dot): boolean => dot.actor === actor && dot.stamp >= firstStamp;
  let vector = merged.vector
    .map((entry) => (entry.actor === actor ? { ...entry, upto: Math.min(entry.upto, firstStamp - 1) } : entry))
    .filter(({ since, upto }) => since <= upto) as TorcRecord['vector'];
  // The winner comes last, so that it gets the highest dot, which decides between equal ranks.
  const siblings = merged.siblings.toReversed().map((sibling) => {
    if (!isNew(sibling.dot)) return sibling;
    const stamp = restamping.nextStamp();
    vector = unionVectors(vector, [{ actor, since: stamp, upto: stamp }]);
    return { ...sibling, dot: { actor, stamp }, firstStamp: restamping.rankOf(lastWriteWinsStamp(sibling)) };
  });
  return { vector, siblings: siblings.sort(compareSiblings) };
}
