/**
 * The clean end of the log as numbers among the engine's own, in the item that holds those. Not an item by itself: a release from before
 * there was one reads these numbers, makes nothing of them and carries them on, so that it opens such a directory. Such
 * a carried-on end is overtaken by then, for its start has begun a later segment.
 */
import { STATE_END_BATCH, STATE_END_BYTES, STATE_END_CHECKSUM, STATE_END_SEGMENT } from '../state-names.ts';
import type { VersionEdit } from './edit.ts';

export function stateWithEnd({ state, cleanEnd }: VersionEdit): ReadonlyMap<number, number> | undefined {
  if (state === undefined || cleanEnd === undefined) return state;
  const { segment, endBytes, nextBatch, checksum } = cleanEnd;
  return new Map([
    ...state,
    [STATE_END_SEGMENT, segment],
    [STATE_END_BYTES, endBytes],
    [STATE_END_BATCH, nextBatch],
    [STATE_END_CHECKSUM, checksum],
  ]);
}

/** The way back. */
export function splitState(pairs: ReadonlyMap<number, number> | undefined): Pick<VersionEdit, 'state' | 'cleanEnd'> {
  if (pairs === undefined) return {};
  const segment = pairs.get(STATE_END_SEGMENT);
  const endBytes = pairs.get(STATE_END_BYTES);
  const nextBatch = pairs.get(STATE_END_BATCH);
  const checksum = pairs.get(STATE_END_CHECKSUM);
  if (segment === undefined || endBytes === undefined || nextBatch === undefined || checksum === undefined) {
    return { state: pairs };
  }
  const state = new Map(pairs);
  for (const name of [STATE_END_SEGMENT, STATE_END_BYTES, STATE_END_BATCH, STATE_END_CHECKSUM]) state.delete(name);
  return { state, cleanEnd: { segment, endBytes, nextBatch, checksum } };
}
