/**
 * A coordinated write: the record after one new version, given the local record and what the client had seen.
 *
 * Rules:
 * 1. The new dot's stamp is above every stamp in its context and in the local vector, and above the place of every version there: a second
 *    attempt stands where the first one stood, which another node's clock may have put ahead (`highestKnown`).
 * 2. Siblings that the context covers are superseded; the others stay: a write leaves what it did not see.
 * 3. A blind write takes the local record's vector as its context; without a record, an empty one.
 * 4. The actor's own interval is extended only at or above the lineage floor (`version-vector.ts`).
 * 5. Only here are vectors pruned (`prune.ts`): never in merge, repair or transfer.
 */
import { assert } from '../assert.ts';
import { advanceVector, covers, highestStamp, unionVectors, type VersionVector } from './version-vector.ts';
import type { Dot } from './dot.ts';
import { pruneVector } from './prune.ts';
import { compareSiblings, orderStamp, type Sibling, type TorcRecord } from './record.ts';

export type NewVersion = Omit<Sibling, 'dot'>;

export interface WriteOptions {
  readonly lineageFloor: number;
  /** The versions that the client had seen; absent means a blind write. */
  readonly context?: VersionVector;
}

/** The stamp that a new version must exceed. */
export function highestKnown(local: TorcRecord | undefined, context: VersionVector | undefined): number {
  let highest = Math.max(highestStamp(local?.vector ?? []), highestStamp(context ?? []));
  for (const sibling of local?.siblings ?? []) highest = Math.max(highest, orderStamp(sibling));
  return highest;
}

/**
 * Where a version stands that one node was asked for at `asked`, by its own clock, and another one writes with `stamp`: where it was asked
 * for, if that is above `highest`, the place of what it is written over. 0: at its stamp.
 */
export function orderStampFor(asked: number, stamp: number, highest: number): number {
  const place = Math.max(asked, highest + 1);
  return place < stamp ? place : 0;
}

export function writeRecord(
  local: TorcRecord | undefined,
  version: NewVersion,
  dot: Dot,
  options: WriteOptions,
): TorcRecord {
  const localVector = local?.vector ?? [];
  const context = options.context ?? localVector;
  const seen = unionVectors(localVector, context);
  assert(dot.stamp > highestStamp(seen), 'a new stamp is above every stamp in its context');
  const sibling: Sibling = { ...version, dot };
  const siblings = [sibling, ...(local?.siblings.filter((old) => !covers(context, old.dot)) ?? [])];
  siblings.sort(compareSiblings);
  const vector = advanceVector(seen, dot.actor, dot.stamp, options.lineageFloor);
  return { vector: pruneVector(vector, siblings, dot.stamp), siblings };
}
