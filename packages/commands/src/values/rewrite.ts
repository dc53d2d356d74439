/** Changes a part of a value: a copy is edited and written back. A command runs in one turn, so that is atomic. */
import { copyBytes } from '@torc/base/bytes';
import { readKey, requireSizes, writeKey } from '../key-access.ts';
import type { Session } from '../session.ts';

/** Reads argument 1 and returns the length of its value; 0 if there is none. */
export function readLength(session: Session): number {
  return readKey(session, 1) ? storedLength(session) : 0;
}

/** A copy of the value that was just read, padded with zeros to `length`. */
export function paddedCopy(session: Session, length: number): Uint8Array {
  const { view } = session;
  requireSizes(session, 1, length, storedLength(session));
  const value = new Uint8Array(length);
  if (view.live) copyBytes(view.bytes, view.valueStart, view.valueEnd, value, 0);
  return value;
}

/** Replaces the value that was just read. By default its expiry stays. */
export function rewrite(session: Session, value: Uint8Array, expiresAtMs?: number): void {
  const { next, view } = session;
  next.value(value, 0, value.length, expiresAtMs ?? (view.live ? view.expiresAtMs : 0));
  next.fromStored(storedLength(session));
  writeKey(session, 1);
}

function storedLength({ view }: Session): number {
  return view.live ? view.valueEnd - view.valueStart : 0;
}
