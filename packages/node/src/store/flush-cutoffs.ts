/**
 * A flush cannot delete a key that exists only as an undelivered hint. It therefore first deletes one reserved key in
 * each slot group, and leaders drop the hints that are older than that tombstone (`docs/internals/flushes.md`).
 */
import { asciiBytes, equalBytes } from '@torc/base/bytes';
import { ringPositionOf, SLOT_GROUP_COUNT, slotGroupOf } from '@torc/base/position';
import { EngineKey } from '@torc/storage/key';

const SUFFIX = '\0torc-flush';
const SUFFIX_BYTES = asciiBytes(SUFFIX);

let names: readonly Uint8Array[] | undefined;

/** The reserved keys, by slot group. The hash tag of each is the smallest decimal number that lies in its group. */
export function flushCutoffKeys(): readonly Uint8Array[] {
  if (names !== undefined) return names;
  const found = new Array<Uint8Array | undefined>(SLOT_GROUP_COUNT);
  for (let [tag, missing] = [0, SLOT_GROUP_COUNT]; missing > 0; tag += 1) {
    const name = asciiBytes(`{${tag}}${SUFFIX}`);
    const group = slotGroupOf(ringPositionOf(name, 0, name.length));
    if (found[group] === undefined) missing -= 1;
    found[group] ??= name;
  }
  return (names = found as Uint8Array[]);
}

/** Returns the reserved key that applies to a client's key. */
export function flushCutoffKeyOf({ bucket, position }: EngineKey): EngineKey {
  const name = flushCutoffKeys()[slotGroupOf(position)] as Uint8Array;
  return new EngineKey().pointAt(bucket, name, 0, name.length);
}

export function isFlushCutoffKey(bytes: Uint8Array, start: number, end: number): boolean {
  const { length } = SUFFIX_BYTES;
  return end - start > length && equalBytes(bytes, end - length, end, SUFFIX_BYTES, 0, length);
}
