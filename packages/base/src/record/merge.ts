/**
 * Merges two replicas' records of a key. The merge is commutative, associative and idempotent (`merge.prop.test.ts`).
 *
 * A sibling (concurrent version) is kept if both records contain it. If only one record contains it, the other record's
 * version vector decides. If that vector covers the sibling, the sibling has been superseded and is dropped; otherwise
 * it is kept. This follows dotted version vector sets (Preguiça et al. 2012, Almeida et al. 2014).
 */
import { compareBytes } from '../bytes.ts';
import { vectorCoversDot, unionVectors } from './version-vector.ts';
import { compareSiblings, lastWriteWinsStamp, sameDot, type Sibling, type TorcRecord } from './record.ts';

export function mergeRecords(a: TorcRecord, b: TorcRecord): TorcRecord {
  if (a === b) return a;
  const siblings: Sibling[] = [];
  for (const mine of a.siblings) {
    const theirs = b.siblings.find((candidate) => sameDot(candidate.dot, mine.dot));
    if (theirs !== undefined) siblings.push(preferSibling(mine, theirs));
    else if (!vectorCoversDot(b.vector, mine.dot)) siblings.push(mine);
  }
  for (const theirs of b.siblings) {
    if (!vectorCoversDot(a.vector, theirs.dot)) siblings.push(theirs);
  }
  siblings.sort(compareSiblings);
  return { vector: unionVectors(a.vector, b.vector), siblings };
}

/**
 * Chooses between two versions with the same write identifier (node id and timestamp). They are normally identical, but
 * a node restored from a backup could reuse an identifier. Choosing by content, not by argument order, makes every
 * replica pick the same version.
 */
function preferSibling(a: Sibling, b: Sibling): Sibling {
  const difference =
    Number(a.tombstone ?? false) - Number(b.tombstone ?? false) ||
    (a.expiresAtMs ?? 0) - (b.expiresAtMs ?? 0) ||
    lastWriteWinsStamp(a) - lastWriteWinsStamp(b) ||
    (a.type ?? 0) - (b.type ?? 0) ||
    compareBytes(a.value, 0, a.value.length, b.value, 0, b.value.length) ||
    compareBytes(a.id ?? NO_BYTES, 0, a.id?.length ?? 0, b.id ?? NO_BYTES, 0, b.id?.length ?? 0);
  return difference >= 0 ? a : b;
}

const NO_BYTES = new Uint8Array(0);
