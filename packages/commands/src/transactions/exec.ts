/**
 * MULTI, EXEC and DISCARD. EXEC runs the queue on one write set, so no other command is interleaved, and a crash
 * preserves all of its writes or none. As in Redis, the remaining commands still run after an error such as WRONGTYPE;
 * the failed command's writes are undone. A failure that Redis does not have discards the whole transaction
 * (`failsOnlyItsCommand`). EXEC takes one event-loop turn, unless it runs long (`long-exec.ts`). On a ring, it runs on
 * the leader of the keys (`transaction-plan.ts`).
 */
import type { EngineKey } from '@torc/storage/key';
import { Restart } from '@torc/node/scheduling/restart';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { EXEC_ABORT, errorReplyOfException } from '../errors.ts';
import { holdReplyUntilWriteCommits } from '../key-access.ts';
import { runNestedCommand } from '../run-command.ts';
import { isCommandSafeToRerun } from '../scripting/script-command-runner.ts';
import { MAX_ARGS_BEFORE_TIME_SLICING, countWorkOrRestart } from '../slicing/sliced.ts';
import { commandKeys, queuedTransactionCalls } from '../table/keys.ts';
import type { CommandTableRow } from '../table/row.ts';
import { Transaction } from '../transaction.ts';
import { longRunningTransaction } from './long-exec.ts';
import { admitTransaction, beginQueuedCommand, markCallAsInTransaction, endQueuedCommand } from './queued-command.ts';
import { hasWatchedKeyChanged } from './watch.ts';

const multi: CommandTableRow = {
  name: 'multi',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  since: '1.2.0',
  summary: 'Begins a transaction.',
  skipsQueue: true,
  run({ reply, session }): void {
    if (session.transaction?.isOpen === true) return reply.error('ERR MULTI calls can not be nested');
    session.transaction ??= new Transaction();
    session.transaction.isOpen = true;
    reply.ok();
  },
};

const discard: CommandTableRow = {
  ...multi,
  name: 'discard',
  since: '2.0.0',
  summary: 'Discards the queued commands and stops watching keys.',
  complexity: 'O(N)',
  run({ reply, session }): void {
    if (session.transaction?.isOpen !== true) return reply.error('ERR DISCARD without MULTI');
    session.transaction = undefined;
    reply.ok();
  },
};

const exec: CommandTableRow = {
  name: 'exec',
  flags: ['noscript', 'loading', 'stale', 'skip_slowlog'],
  since: '1.2.0',
  summary: 'Runs the queued commands, unless a watched key has changed. Atomic, also across slots and databases.',
  complexity: 'Depends on commands in the transaction',
  skipsQueue: true,
  runsQueue: true,
  comesAfterAll: true,
  isHintable: false,
  isForwarded: ({ session: { transaction } }) => transaction?.isOpen === true && !transaction.mustAbort,
  places: transactionKeys,
  longWork: longRunningTransaction,
  failed: ({ session }) => (session.transaction = undefined),
  run(call): void {
    const { keyspace, node, reply, session, view } = call;
    const { transaction } = session;
    if (transaction?.isOpen !== true) return reply.error('ERR EXEC without MULTI');
    if (transaction.mustAbort) return abort(call, transaction);
    if (transaction.size > MAX_ARGS_BEFORE_TIME_SLICING && mayRunLong(call, transaction)) {
      throw new Restart({ kind: 'long-run' });
    }
    // Read all of the transaction's keys first. If a key must be loaded from disk, EXEC is abandoned and run again.
    // That must happen before any queued command runs, because commands such as CONFIG SET cannot be undone.
    const keys = node.engine.isInMemory || call.origin.crossSlot !== undefined ? [] : transactionKeys(call);
    for (const { bucket, bytes, start, end } of keys) keyspace.readMetadata(bucket, bytes, start, end, view);
    session.transaction = undefined;
    // Call `prepare` before checking the watched keys, because `prepare` can change them. It may sync the commit log,
    // and if the disk is full, the pending writes are rolled back, including any write to a watched key.
    if (transaction.queue.some(({ command }) => command.writes)) keyspace.prepare();
    node.withLoaded(() => {
      transaction.changedKey = transaction.watched.find((watched) => hasWatchedKeyChanged(call, watched))?.key;
      if (transaction.changedKey !== undefined) reply.nullArray();
      else if (transaction.queue.some(({ command }) => command.coversDatabase === true)) {
        node.withFrozenClock(() => runAtomically(call, transaction));
      } else runAtomically(call, transaction);
    });
  },
};

/** Only a client that watches keys expects nil. Another one may have taken the connection from a pool. */
function abort({ reply, session }: Call, { hasFailed, watched }: Transaction<Command>): void {
  session.transaction = undefined;
  if (hasFailed) reply.error('EXECABORT Transaction discarded because of previous errors.');
  else if (watched.length > 0) reply.nullArray();
  else reply.error('EXECABORT Transaction discarded because an earlier WATCH on this connection failed.');
}

function transactionKeys(call: Call): EngineKey[] {
  const watched = call.session.transaction?.watched ?? [];
  return [
    ...watched.map(({ key }) => key),
    ...queuedTransactionCalls(call).flatMap((one) => commandKeys(one.command, one.call)),
  ];
}

function mayRunLong(call: Call, { queue }: Transaction<Command>): boolean {
  const hasWorkers = call.server.scripts.workers !== undefined;
  return queue.every(({ command }) =>
    command.script === undefined ? isCommandSafeToRerun(call, command) : hasWorkers,
  );
}

function runAtomically(call: Call, transaction: Transaction<Command>): void {
  const { queue } = transaction;
  const { outbox } = call.session;
  const savepoint = outbox.size;
  call.node.runTime.begin();
  try {
    admitTransaction(call, queue);
    if (call.keyspace.atomically(() => runQueue(call, transaction))) holdReplyUntilWriteCommits(call);
  } catch (error) {
    call.session.db = call.db;
    if (error instanceof Restart) call.session.transaction = transaction;
    const text = errorReplyOfException(error);
    if (text === undefined) throw error;
    outbox.truncate(savepoint);
    call.reply.truncate(call.replyBegin);
    call.reply.error(EXEC_ABORT + text);
  } finally {
    outbox.step = 0;
    call.node.runTime.end();
  }
}

function runQueue(outer: Call, transaction: Transaction<Command>): void {
  const { queue } = transaction;
  outer.reply.array(queue.length);
  const call = outer.nested(outer.args, outer.db);
  call.slicing.mayRunLong = mayRunLong(outer, transaction);
  markCallAsInTransaction(call, transaction);
  if (call.transaction?.isRepeatable !== true) call.node.runSize.exempt();
  for (const [step, queued] of queue.entries()) {
    const { command } = queued;
    const beganMs = beginQueuedCommand(call, queued, step);
    if (call.slicing.mayRunLong) countWorkOrRestart(call, 1);
    runNestedCommand(call, command);
    endQueuedCommand(call, transaction, step, beganMs);
  }
  outer.waitBatch = Math.max(outer.waitBatch, call.waitBatch);
}

export const EXEC_COMMANDS: readonly CommandTableRow[] = [multi, exec, discard];
