/**
 * MULTI, EXEC and DISCARD. EXEC runs the queue in one event-loop turn on one write set, so no other command is
 * interleaved, and a crash preserves all of its writes or none. As in Redis, the remaining commands still run after one
 * fails; the failed command's writes are undone. On a ring, EXEC runs on the leader of the keys (`forward-exec.ts`).
 */
import { Refusal } from '@torc/base/errors';
import type { EngineKey } from '@torc/storage/key';
import type { Call } from '../call.ts';
import type { Command, Prepared } from '../command.ts';
import { EXEC_ABORT, refusalReply } from '../errors.ts';
import { executeNested } from '../execute.ts';
import { KEY_IS_HELD } from '../held-keys.ts';
import { waitForRead, waitForWrite } from '../key-access.ts';
import { type LongRun, runLong } from '../scripting/long-run.ts';
import { isRepeatable } from '../scripting/script-commands.ts';
import { RUNS_LONG } from '../scripting/script-time.ts';
import { commandKeys, queuedCalls } from '../table/keys.ts';
import type { Row } from '../table/row.ts';
import { type Queued, Transaction, type WatchedKey } from '../transaction.ts';
import { forwardExec } from './forward-exec.ts';
import { versionOf } from './watch.ts';

/** Once the replies exceed this size, the remaining commands are skipped. It leaves room for one maximum-size value. */
const MAX_REPLY_BYTES: number = 15 * 1024 * 1024;

const multi: Row = {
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

const discard: Row = {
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

const exec: Row = {
  name: 'exec',
  flags: ['noscript', 'loading', 'stale', 'skip_slowlog'],
  since: '1.2.0',
  summary: 'Runs the queued commands atomically, unless a watched key has changed.',
  complexity: 'Depends on commands in the transaction',
  skipsQueue: true,
  runsQueue: true,
  comesAfterAll: true,
  isHintable: false,
  isForwarded: ({ session: { transaction } }) => transaction?.isOpen === true && !transaction.hasFailed,
  forward: forwardExec,
  places: transactionKeys,
  runLong: runQueueLong,
  failed: ({ session }) => (session.transaction = undefined),
  run(call): void {
    const { keyspace, node, reply, session, view } = call;
    const { transaction } = session;
    if (transaction?.isOpen !== true) return reply.error('ERR EXEC without MULTI');
    // Read all of the transaction's keys first. If a key must be loaded from disk, EXEC is abandoned and run again.
    // That must happen before any queued command runs, because commands such as CONFIG SET cannot be undone.
    const keys = node.engine.isInMemory ? [] : transactionKeys(call);
    for (const { bucket, bytes, start, end } of keys) keyspace.read(bucket, bytes, start, end, view);
    session.transaction = undefined;
    if (transaction.hasFailed) return reply.error('EXECABORT Transaction discarded because of previous errors.');
    // Call `prepare` before checking the watched keys, because `prepare` can change them. It may sync the commit log,
    // and if the disk is full, the pending writes are rolled back, including any write to a watched key.
    if (transaction.queue.some(({ command }) => command.writes)) keyspace.prepare();
    node.withLoaded(() => {
      if (transaction.watched.some((watched) => hasChanged(call, watched))) reply.nullArray();
      else runAtomically(call, transaction);
    });
  },
};

function transactionKeys(call: Call): EngineKey[] {
  const watched = call.session.transaction?.watched ?? [];
  return [...watched.map(({ key }) => key), ...queuedCalls(call).flatMap((one) => commandKeys(one.command, one.call))];
}

/** Whether a key was written, was deleted or has expired since WATCH. */
function hasChanged(call: Call, { key, stamp, wasLive }: WatchedKey): boolean {
  const now = versionOf(call, key);
  waitForRead(call);
  return now.stamp !== stamp || now.wasLive !== wasLive;
}

function runAtomically(call: Call, transaction: Transaction<Command>): void {
  const { queue } = transaction;
  const { outbox } = call.session;
  const savepoint = outbox.size;
  try {
    if (queue.some(({ command }) => command.flags.includes('denyoom'))) call.node.engine.admit(false);
    if (call.keyspace.atomically(() => runQueue(call, queue))) waitForWrite(call);
  } catch (error) {
    call.session.db = call.db;
    if (error === RUNS_LONG || error === KEY_IS_HELD) call.session.transaction = transaction;
    if (!(error instanceof Refusal)) throw error;
    outbox.truncate(savepoint);
    call.reply.truncate(call.replyBegin);
    call.reply.error(EXEC_ABORT + refusalReply(error));
  } finally {
    outbox.step = 0;
  }
}

function runQueue(outer: Call, queue: readonly Queued<Command>[]): void {
  const { keyspace, node, reply } = outer;
  reply.array(queue.length);
  const full = reply.end + MAX_REPLY_BYTES;
  const call = outer.nested(outer.args, outer.db);
  if (queue.some(({ command }) => command.script !== undefined)) {
    call.transactionScripts = { isRepeatable: queue.every(({ command }) => isRepeatable(outer, command)), steps: 0 };
  }
  for (const [step, queued] of queue.entries()) {
    const { command } = queued;
    if (!beginQueued(call, queued, step, full)) continue;
    if (command.readsEngine === true && keyspace.applyPending()) outer.waitBatch = node.engine.openBatch;
    executeNested(call, command);
    outer.waitBatch = Math.max(outer.waitBatch, call.waitBatch);
  }
}

/** Runs the whole queue again over many event-loop turns, because one of its scripts runs long. */
function runQueueLong(outer: Call): Promise<Prepared> {
  const queue = outer.session.transaction?.queue ?? [];
  const work = async (run: LongRun): Promise<void> => {
    run.call.reply.array(queue.length);
    for (const [step, queued] of queue.entries()) {
      if (beginQueued(run.call, queued, step, MAX_REPLY_BYTES)) await run.queued(queued.command);
    }
  };
  return runLong(outer, work, ({ session }, db) => {
    session.transaction = undefined;
    session.db = db;
  });
}

/**
 * Prepares `call` for a queued command. If the replies so far end beyond the offset `full`, replies with an error and
 * returns false. The check must come before the command runs, because a command that has written data must not be
 * reported as failed.
 */
function beginQueued(call: Call, { args, db }: Queued<Command>, step: number, full: number): boolean {
  const { reply, session } = call;
  if (reply.end > full) {
    reply.error(`ERR this command was not run: earlier replies in the transaction exceed ${MAX_REPLY_BYTES} bytes`);
    return false;
  }
  session.outbox.step = step;
  call.begin();
  call.args = args;
  call.db = db ?? session.db;
  return true;
}

export const EXEC_ROWS: readonly Row[] = [multi, exec, discard];
