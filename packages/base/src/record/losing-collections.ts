/**
 * Only a winning version may be a collection. The collector frees the pages of a losing one, so its head must never
 * become visible again, and is replaced with a tombstone. A merge prefers that tombstone, so it reaches all replicas.
 */
import { lastWriteWinsStamp, type Sibling, type TorcRecord } from './record.ts';

const NO_BYTES = new Uint8Array(0);

/** Returns the record with a tombstone in place of each collection that is not its winning version. */
export function tombstoneLosingCollectionSiblings(record: TorcRecord): TorcRecord {
  const isLoser = ({ type }: Sibling, at: number): boolean => at > 0 && type !== undefined;
  if (!record.siblings.some(isLoser)) return record;
  return { ...record, siblings: record.siblings.map((one, at) => (isLoser(one, at) ? tombstoneOf(one) : one)) };
}

function tombstoneOf(version: Sibling): Sibling {
  const { dot, id } = version;
  const firstStamp = lastWriteWinsStamp(version);
  return { dot, tombstone: true, ...(id && { id }), ...(firstStamp !== dot.stamp && { firstStamp }), value: NO_BYTES };
}
