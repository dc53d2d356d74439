/** EXEC: what was queued since MULTI, in one turn. */
import { Refusal } from '@torc/base/errors';
import { failureText, refusalReply } from '../errors.ts';
import { type QueuedCommand, endTransaction } from '../transaction.ts';
import type { Session } from '../session.ts';
import type { Row } from '../table/row.ts';

export const exec: Row = {
  name: 'exec',
  flags: ['noscript', 'loading', 'stale', 'skip_slowlog'],
  since: '1.2.0',
  summary: 'Runs the queued commands atomically, unless a watched key has changed.',
  complexity: 'Depends on commands in the transaction',
  comesAfterAll: true,
  places: (session) => session.transaction?.places(session) ?? [],
  failed: endTransaction,
  run(session): void {
    const { transaction, reply } = session;
    if (transaction?.isOpen !== true) return reply.error('ERR EXEC without MULTI');
    // First: it may have to sync, and a full disk then takes back what was open, watched keys among it.
    if (transaction.queue.some(({ command }) => command.writes)) session.keyspace.prepare();
    const isStale = !transaction.isSpoilt && transaction.isStale(session);
    endTransaction(session);
    if (transaction.isSpoilt) {
      return reply.error('EXECABORT Transaction discarded because of previous errors.');
    }
    if (isStale) return reply.nullArray();
    const { queue } = transaction;
    const run = (): void => runQueue(session, queue);
    if (!queue.some(({ command }) => command.flags.includes('denyoom'))) return run();
    try {
      session.node.engine.admit(false);
      run();
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      reply.error(`EXECABORT Transaction discarded because of: ${refusalReply(error)}`);
    }
  },
};

/** Behind so many bytes of replies no further command of a transaction runs; one more value fits into a reply in any case. */
const MOST_BYTES: number = 15 * 1024 * 1024;

/** Each command answers for itself: one that fails does not keep the others from running, as in Redis. */
function runQueue(session: Session, queue: readonly QueuedCommand[]): void {
  const { reply } = session;
  reply.array(queue.length);
  const full = reply.end + MOST_BYTES;
  for (const queued of queue) {
    const begin = reply.end;
    if (begin > full) {
      // Before it runs: what has written must not be answered with an error.
      reply.error(`ERR the replies before this one have more than ${MOST_BYTES} bytes: this command was not run`);
      continue;
    }
    runQueued(session, queued);
  }
}

/** Runs a command that MULTI queued; one that fails is answered with an error. */
export function runQueued(session: Session, { command, args, db }: QueuedCommand): void {
  const { args: before, info, reply } = session;
  const begin = reply.end;
  session.args = args;
  session.db = db ?? session.db;
  info.stats.mark();
  try {
    command.run(session);
  } catch (error) {
    reply.end = begin;
    const text = failureText(error);
    if (text === undefined) throw error;
    reply.error(text);
  }
  info.stats.ran(command, reply.bytes, begin, reply.end, session);
  session.args = before;
}
