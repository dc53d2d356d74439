/** Prepares the commands of a transaction, one after the other. */
import { requireBudget } from '../budget-admission.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { isCommandSafeToRerun } from '../scripting/script-command-runner.ts';
import type { QueuedCommand, Transaction } from '../transaction.ts';

/** Once the replies exceed this size, the remaining commands are skipped. It leaves room for one maximum-size value. */
export const MAX_REPLY_BYTES: number = 15 * 1024 * 1024;

/** Marks `call` as the context of a transaction's queued commands, whether they run in one turn or in slices. */
export function markCallAsInTransaction(call: Call, { queue }: Transaction<Command>): void {
  call.transaction = {
    isRepeatable: queue.every(({ command }) => isCommandSafeToRerun(call, command)),
    scriptSteps: 0,
  };
}

/** Throws a `Refusal` if the transaction would add data to a full disk, or to a database that is above its budget. */
export function admitTransaction(call: Call, queue: readonly QueuedCommand<Command>[]): void {
  const { engine, evictor } = call.node;
  if (queue.some(({ command }) => command.needsRoom)) engine.admit(false);
  if (!evictor.isActive) return;
  let selected = call.db;
  for (const { args, command, db = selected } of queue) {
    requireBudget(evictor, command, args, db);
    selected = command.selects?.(call.nested(args, db)) ?? selected;
  }
}

/**
 * Prepares `call` for a queued command. If the replies so far end beyond the offset `full`, replies with an error and
 * returns false. The check must come before the command runs, because a command that has written data must not be
 * reported as failed.
 */
export function beginQueuedCommand(
  call: Call,
  { args, db }: QueuedCommand<Command>,
  step: number,
  full: number,
): boolean {
  const { reply, session } = call;
  if (reply.end > full) {
    reply.error(`ERR this command was not run: earlier replies in the transaction exceed ${MAX_REPLY_BYTES} bytes`);
    return false;
  }
  session.outbox.step = step;
  // `call.waitBatch` is not reset, because the transaction's reply waits for the reads of all its commands.
  call.replyBegin = reply.end;
  call.args = args;
  call.db = db ?? session.db;
  return true;
}
