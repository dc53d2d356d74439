/**
 * Computes the "order stamp" of a forwarded write: the timestamp that ranks it among concurrent versions of its key.
 *
 * The coordinator is the node that forwarded the write. If the leader does not respond, the coordinator may also store
 * the write as a hint, so the write can exist twice. The coordinator's later writes must win over both copies, even if
 * a copy is stored after them. Both copies are therefore ranked by the time at which the write was sent, not by the
 * time at which each was stored.
 */
import { vectorCoversDot, type VersionVector } from '@torc/base/record/version-vector';
import { lastWriteWinsStamp, type TorcRecord } from '@torc/base/record/record';
import { forwardedLastWriteWinsStamp } from '@torc/base/record/write';

/**
 * Returns the timestamp that ranks a forwarded write among concurrent versions of its key. A result of 0 means that the
 * write is ranked by its own timestamp, `stamp`.
 *
 * `sentStamp` is the time at which the write was forwarded. `context` holds the versions that the client had seen. If
 * `context` is undefined, the write replaces all versions in the record `local`.
 */
export function forwardedWriteOrderStamp(
  local: TorcRecord | undefined,
  sentStamp: number,
  stamp: number,
  context: VersionVector | undefined,
): number {
  if (sentStamp === 0) return 0;
  // Check whether the client has seen a version that this replica lacks. The write must win over that version, but the
  // version's rank is unknown here, and the write's send time might be too early to exceed it. In that case return 0,
  // which ranks the write by its own, later timestamp.
  const vector = local?.vector ?? [];
  if (context?.every(({ actor, upto }) => vectorCoversDot(vector, { actor, stamp: upto })) === false) return 0;
  const winner = local?.siblings[0];
  return forwardedLastWriteWinsStamp(sentStamp, stamp, winner === undefined ? 0 : lastWriteWinsStamp(winner));
}
