/**
 * Determines which of a record's versions are visible at a given time. The winner is chosen before expiry is applied,
 * and an expired version acts as a tombstone, so expiry never resurrects an older version.
 *
 * Versions with the same operation id are deduplicated here, at read time. Merging keeps all of them, because dropping
 * duplicates there would not be associative (see `visibility.test.ts`).
 */
import { hasSameOperationId, type Sibling, type TorcRecord } from './record.ts';

/** With `latest`, a read returns only the winning version. With `siblings`, it returns all concurrent versions. */
export type ConflictRule = 'latest' | 'siblings';

/** Returns the live versions, winner first. An empty result means that the key is absent. */
export function liveSiblings(record: TorcRecord, rule: ConflictRule, wallMs: number): readonly Sibling[] {
  if (rule === 'latest') {
    const winner = record.siblings[0];
    return winner !== undefined && isLive(winner, wallMs) ? [winner] : [];
  }
  return dedupeSiblingsByOperationId(record.siblings).filter((sibling) => isLive(sibling, wallMs));
}

export function isLive(sibling: Sibling, wallMs: number): boolean {
  return sibling.tombstone !== true && (sibling.expiresAtMs === undefined || sibling.expiresAtMs > wallMs);
}

/** Removes duplicates from retries: keeps only the first sibling with each operation id. */
export function dedupeSiblingsByOperationId(siblings: readonly Sibling[]): readonly Sibling[] {
  if (siblings.length < 2) return siblings;
  return siblings.filter(
    (sibling, at) => siblings.findIndex((other) => other === sibling || hasSameOperationId(other, sibling)) === at,
  );
}
