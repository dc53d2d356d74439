/**
 * WATCH where keys have leaders: each leader says which version of a key it has, as one integer: its stamp, negative where that is no value, 0 for none. EXEC
 * brings them to the leader of the keys, which compares them in the turn in which the transaction runs.
 */
import { EngineKey } from '@torc/storage/key';
import type { CommandArgs } from '../args.ts';
import { keyAt } from '../table/keys.ts';
import { TOO_MANY_WATCHED } from './watch.ts';
import type { Render } from '@torc/server/resp/ring/parked-replies';
import type { Session } from '../session.ts';
import { look, Transaction } from '../transaction.ts';
import { elementsOf, isError, lineOf } from '../routing/reply-parts.ts';

/** Answers with the versions of the keys that WATCH names, in place of its OK. */
export function writeVersions(session: Session): void {
  const { args, db, reply } = session;
  if (isError(reply.bytes)) return;
  reply.end = 0;
  reply.array(args.count - 1);
  for (let arg = 1; arg < args.count; arg += 1) {
    const { stamp, wasLive } = look(session, keyAt(session, db, arg));
    reply.integer(wasLive ? stamp : -stamp);
  }
}

/** Keeps for the session's EXEC what the leaders answered, at once: the next command may be that. */
export function watched(session: Session, args: CommandArgs, versions: Uint8Array): Render {
  if (isError(versions)) return (reply) => reply.raw(versions);
  const transaction = session.transaction ?? new Transaction();
  for (const [i, element] of elementsOf(versions).entries()) {
    const bytes = args.bytes.slice(args.starts[1 + i], args.ends[1 + i]);
    const stamp = Number(lineOf(element));
    const version = { stamp: Math.abs(stamp), wasLive: stamp > 0 };
    const key = new EngineKey().aim(session.db, bytes, 0, bytes.length);
    if (!transaction.remember(key, () => version)) return (reply) => reply.error(TOO_MANY_WATCHED);
  }
  session.transaction = transaction;
  return (reply) => reply.ok();
}
