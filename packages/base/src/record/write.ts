/**
 * Computes the record that results from a write. The inputs are the local record and the client's context, which is the
 * version vector that the client last read.
 *
 * Rules:
 * 1. The new timestamp exceeds every timestamp in the context and in the local version vector. It also exceeds the
 *    last-write-wins timestamp of every local sibling (`highestStampInRecordOrCausalContext`). That timestamp can be
 *    higher than those in the vector: a retried write keeps the timestamp of its first attempt, which may come from a
 *    faster clock.
 * 2. Siblings that the context covers are superseded. The others are concurrent with the write and are kept.
 * 3. A write without a context (a blind write) uses the local record's vector as its context, or an empty vector if
 *    there is no record.
 * 4. A version vector holds intervals of timestamps for each node. The node that executes the write may have lost its
 *    writes from before a certain timestamp, called its lineage floor. It extends its newest interval only if that
 *    interval ends at or above this timestamp (`version-vector.ts`).
 * 5. Vectors are pruned (`prune.ts`) only here, never during merge, repair or transfer.
 */
import { assert } from '../assert.ts';
import { advanceVector, vectorCoversDot, highestStamp, unionVectors, type VersionVector } from './version-vector.ts';
import type { Dot } from './dot.ts';
import { pruneVector } from './prune.ts';
import { compareSiblings, lastWriteWinsStamp, type Sibling, type TorcRecord } from './record.ts';

export type SiblingWithoutDot = Omit<Sibling, 'dot'>;

export interface WriteOptions {
  readonly lineageFloor: number;
  /** The versions that the client has seen. Absent for a blind write. */
  readonly context?: VersionVector;
}

/**
 * Returns the highest timestamp in the local record and the client's context. A new version's timestamp must exceed it.
 */
export function highestStampInRecordOrCausalContext(
  local: TorcRecord | undefined,
  context: VersionVector | undefined,
): number {
  let highest = Math.max(highestStamp(local?.vector ?? []), highestStamp(context ?? []));
  for (const sibling of local?.siblings ?? []) highest = Math.max(highest, lastWriteWinsStamp(sibling));
  return highest;
}

/**
 * Returns the timestamp that orders a forwarded write under last-write-wins.
 * - `asked`: the timestamp assigned by the node that received the write from the client.
 * - `stamp`: the timestamp assigned by the node that executes the write.
 * - `highest`: the last-write-wins timestamp of the version being replaced.
 *
 * The result is the greater of `asked` and `highest + 1`, provided that this is below `stamp`. Otherwise the result is
 * 0, which means that the write is ordered by `stamp` itself.
 */
export function forwardedLastWriteWinsStamp(asked: number, stamp: number, highest: number): number {
  const place = Math.max(asked, highest + 1);
  return place < stamp ? place : 0;
}

export function recordAfterWrite(
  local: TorcRecord | undefined,
  version: SiblingWithoutDot,
  dot: Dot,
  options: WriteOptions,
): TorcRecord {
  const localVector = local?.vector ?? [];
  const context = options.context ?? localVector;
  const seen = context === localVector ? localVector : unionVectors(localVector, context);
  assert(dot.stamp > highestStamp(seen), 'a new stamp must exceed every stamp in its context');
  const sibling: Sibling = { ...version, dot };
  const siblings = [sibling, ...(local?.siblings.filter((old) => !vectorCoversDot(context, old.dot)) ?? [])];
  siblings.sort(compareSiblings);
  const vector = advanceVector(seen, dot.actor, dot.stamp, options.lineageFloor);
  return { vector: pruneVector(vector, siblings, dot.stamp), siblings };
}
