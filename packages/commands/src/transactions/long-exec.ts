/** Runs the queue of a transaction as a long run (`slicing/long-running-command.ts`). */
import type { Call } from '../call.ts';
import type { Command, LongRunningCommandContext, LongRunningCommandWork } from '../command.ts';
import { failsOnlyItsCommand } from '../errors.ts';
import { keysLockedByScript } from '../routing/script-allowed-key-scope.ts';
import { replyWithFailure } from '../run-command.ts';
import { runLongScript } from '../scripting/long-script.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { Transaction } from '../transaction.ts';
import { admitTransaction, beginQueuedCommand, markCallAsInTransaction, endQueuedCommand } from './queued-command.ts';
import { hasWatchedKeyChanged } from './watch.ts';

export function longRunningTransaction(outer: Call): LongRunningCommandWork {
  const transaction = outer.session.transaction ?? new Transaction<Command>();
  const hasScripts = transaction.queue.some(({ command }) => command.script !== undefined);
  const coversDatabase = transaction.queue.some(({ command }) => command.coversDatabase === true);
  return {
    scope: hasScripts || coversDatabase ? keysLockedByScript(outer) : undefined,
    isReadOnly: !hasScripts && !transaction.queue.some(({ command }) => command.writes),
    run: (run) => runQueue(run, transaction),
    onApplied({ session }, db) {
      session.transaction = undefined;
      session.db = db;
    },
  };
}

async function runQueue(run: LongRunningCommandContext, transaction: Transaction<Command>): Promise<void> {
  const { call } = run;
  const { queue } = transaction;
  let isChanged = false;
  // Reading the watched keys again also adds them to the lock.
  function* checkWatched(): TimeSlicedSteps {
    for (const watched of transaction.watched) {
      isChanged ||= hasWatchedKeyChanged(call, watched);
      yield;
    }
  }
  await run.steps(checkWatched());
  if (isChanged) return call.reply.nullArray();
  admitTransaction(call, queue);
  call.reply.array(queue.length);
  markCallAsInTransaction(call, transaction);
  for (const [step, queued] of queue.entries()) {
    const { command } = queued;
    // The turns of other clients must not count as this command's time.
    await run.pauseIfDue();
    const beganMs = beginQueuedCommand(call, queued, step);
    await (command.script === undefined ? run.nested(call, command) : runScript(run, command));
    endQueuedCommand(call, transaction, step, beganMs);
  }
}

async function runScript(run: LongRunningCommandContext, command: Command): Promise<void> {
  try {
    await runLongScript(run, command);
  } catch (error) {
    if (!failsOnlyItsCommand(error)) throw error;
    replyWithFailure(run.call, command, error);
  }
}
