/**
 * A hint carries the siblings that its writer did not supersede, as a copy had them then. One of those may have been
 * deleted since, and its tombstone forgotten. Every version below the horizon has reached the leader, so one that the
 * leader lacks is dead, and must not come back with the hint.
 */
import { sameDot, type TorcRecord } from '@torc/base/record/record';

/** The hint without such siblings. Its own version, the newest, always stays. */
export function withoutDeadSiblings(hint: TorcRecord, local: TorcRecord | undefined, horizon: number): TorcRecord {
  const least = Math.min(horizon, Math.max(...hint.siblings.map(({ dot }) => dot.stamp)));
  const siblings = hint.siblings.filter(
    ({ dot }) => dot.stamp >= least || local?.siblings.some((kept) => sameDot(kept.dot, dot)) === true,
  );
  return siblings.length === hint.siblings.length ? hint : { vector: hint.vector, siblings };
}
