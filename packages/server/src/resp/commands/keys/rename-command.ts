/** RENAME, RENAMENX, COPY and MOVE: a value and its expiry under another key, and gone from the first one or not, at once. */
import type { EngineKey } from '@torc/storage/key';
import { equalBytes } from '@torc/base/bytes';
import { keyAt } from '../../table/command-keys.ts';
import { readKey, removeKey, requireSizes, writeKey } from '../../key-access.ts';
import type { Session } from '../../session.ts';

export interface Place {
  readonly arg: number;
  readonly db: number;
}

/** Whether two arguments are the same bytes. */
export function isSameKey({ args }: Session, a: number, b: number): boolean {
  const { bytes, starts, ends } = args;
  const [aStart, aEnd, bStart, bEnd] = [starts[a], ends[a], starts[b], ends[b]] as [number, number, number, number];
  return equalBytes(bytes, aStart, aEnd, bytes, bStart, bEnd);
}

/** Copies what `from` has to `to`, and deletes it there if asked: both or none. `false`: there is nothing. */
export function copyKey(session: Session, from: Place, to: Place, removes: boolean): boolean {
  const { next, view } = session;
  if (!readKey(session, from.arg, from.db)) return false;
  const value = view.bytes.slice(view.valueStart, view.valueEnd);
  const { expiresAtMs } = view;
  requireSizes(session, to.arg, value.length);
  session.coordinator.together(() => {
    next.value(value, 0, value.length, expiresAtMs);
    writeKey(session, to.arg, to.db);
    if (removes) removeKey(session, from.arg, from.db);
  });
  return true;
}

/** Key 1 here and key `arg` in another bucket. */
export function placesIn(session: Session, arg: number, db: number): EngineKey[] {
  return [keyAt(session, session.db, 1), keyAt(session, db, arg)];
}
