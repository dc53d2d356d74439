/**
 * Where a version stands in the order that one node was asked for and a leader writes.
 *
 * The node that was asked may hear nothing of the leader, and keep the write as a hint. Its later writes have to stand
 * above both versions. So both stand at the stamp with which the write was sent, and not at their dots.
 */
import { covers, type VersionVector } from '@torc/base/record/version-vector';
import { orderStamp, type TorcRecord } from '@torc/base/record/record';
import { orderStampFor } from '@torc/base/record/write';

/** 0: at its dot, which has `stamp`. `context`: what its client had seen; without, it replaces all of `local`. */
export function orderStampIn(
  local: TorcRecord | undefined,
  sentStamp: number,
  stamp: number,
  context: VersionVector | undefined,
): number {
  if (sentStamp === 0) return 0;
  // A version that the client had seen, and this node has not, may stand anywhere below its own stamp.
  const vector = local?.vector ?? [];
  if (context?.every(({ actor, upto }) => covers(vector, { actor, stamp: upto })) === false) return 0;
  const winner = local?.siblings[0];
  return orderStampFor(sentStamp, stamp, winner === undefined ? 0 : orderStamp(winner));
}
