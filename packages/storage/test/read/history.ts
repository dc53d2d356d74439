/**
 * Generates mutually consistent records of one key, by simulating three replicas that write, use stale contexts and
 * merge at random. Independently generated records would not work: two of them might each supersede all versions of the
 * other, so that merging them leaves nothing.
 */
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { recordAfterWrite, type SiblingWithoutDot } from '@torc/base/record/write';
import { SimRandom } from '@torc/sim/random';

/** The generated expiry times lie just before and just after this time. */
export const EXPIRY_MIDPOINT_MS = 1_000;
/** The number of steps in a history. Their timestamps run from 1 to this value. */
export const HISTORY_STEPS = 120;

function versionAt(stamp: number, random: SimRandom): SiblingWithoutDot {
  if (random.chance(0.3)) return { tombstone: true, value: new Uint8Array(0) };
  const value = new Uint8Array(random.below(6)).fill(stamp);
  return random.chance(0.5) ? { value, expiresAtMs: EXPIRY_MIDPOINT_MS - 10 + random.below(20) } : { value };
}

/** Returns the records of one generated history, in no particular order. */
export function recordHistoryOf(seed: number): TorcRecord[] {
  const random = new SimRandom(seed);
  const states: TorcRecord[] = [];
  const replicas: (TorcRecord | undefined)[] = [undefined, undefined, undefined];
  for (let stamp = 1; stamp <= HISTORY_STEPS; stamp += 1) {
    const at = random.below(replicas.length);
    const local = replicas[at];
    const other = random.pick(replicas);
    let state: TorcRecord;
    if (local !== undefined && other !== undefined && random.chance(0.4)) {
      state = mergeRecords(local, other);
    } else {
      const context = states.length > 0 && random.chance(0.6) ? { context: random.pick(states).vector } : {};
      const options = { lineageFloor: random.chance(0.1) ? stamp : 0, ...context };
      state = recordAfterWrite(local, versionAt(stamp, random), { actor: at + 1, stamp }, options);
    }
    replicas[at] = state;
    states.push(state);
  }
  return states;
}
