/** What the leader of a key holds of it: every version, with their clock. */
import type { TorcRecord } from '@torc/base/record/record';
import { readKey } from '../key-access.ts';
import type { Session } from '../session.ts';

/** The record of the key that argument 1 names; the reply waits for what it rests on. */
export function recordHere(session: Session): TorcRecord | undefined {
  const { args, keyspace, db } = session;
  readKey(session, 1);
  return keyspace.record(db, args.bytes, args.starts[1] as number, args.ends[1] as number);
}
