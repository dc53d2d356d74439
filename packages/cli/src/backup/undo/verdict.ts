/**
 * Decides whether an undo may change a key that differs between the points before and after its window. Those points
 * lie up to an interval outside the window, so the stamp of the key's last write decides. In doubt, the key stays.
 */
import { wallMsFromStamp } from '@torc/base/record/dot';
import type { LastWrite } from '../live-keys.ts';

export interface UndoWindow {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface KeyEvidence {
  /** Whether the key exists at the point after the window. */
  readonly existsAfter: boolean;
  /** Its last change in the points up to that one. A full comparison records none. */
  readonly within: LastWrite | undefined;
  /** Its last change in the later points, which also know deletes whose tombstones are gone. */
  readonly later: LastWrite | undefined;
  readonly present: LastWrite;
}

/** `earlier` means that the key's last write preceded the window, and `since` that it followed it. */
export type Verdict = 'undo' | 'earlier' | 'since';

export function verdictOf(evidence: KeyEvidence, window: UndoWindow): Verdict {
  const { existsAfter, within, later, present: last } = evidence;
  // A delete of a missing key changes nothing, but after the window it shows that the key is meant to be gone.
  const present = { stamp: last.changedStamp ?? last.stamp, exists: last.exists };
  if (present.stamp !== last.stamp && byTime(last.stamp, window) === 'since') return 'since';
  // An expiry leaves a tombstone with the stamp of the value. A flush leaves none, and is in no point's changes.
  const recorded = within?.exists === existsAfter ? within.stamp : 0;
  // The recorded stamp may be higher, if it is that of the collector's rewrite.
  if (recorded !== 0 && present.stamp !== 0) return present.stamp > recorded ? 'since' : byTime(present.stamp, window);
  const stamp = recorded || present.stamp || (later?.stamp ?? 0);
  if (later !== undefined && (later.stamp === 0 || later.stamp !== stamp)) return 'since';
  if (present.stamp === 0 ? (later?.exists ?? existsAfter) : present.exists && !existsAfter) return 'since';
  return stamp === 0 ? 'undo' : byTime(stamp, window);
}

function byTime(stamp: number, { fromMs, toMs }: UndoWindow): Verdict {
  const writtenMs = Math.floor(wallMsFromStamp(stamp));
  return writtenMs > toMs ? 'since' : writtenMs < fromMs ? 'earlier' : 'undo';
}
