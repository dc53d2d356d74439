/** Prepares the commands of a transaction, one after the other. */
import { requireBudget } from '../budget-admission.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { requireForwardedReplySizeLimit } from '../routing/forwarded-reply.ts';
import { canCrossSlots, slotOfTransaction } from '../routing/multi-slot-use.ts';
import { isCommandSafeToRerun } from '../scripting/script-command-runner.ts';
import type { QueuedCommand, Transaction } from '../transaction.ts';

/** Marks `call` as the context of a transaction's queued commands, whether they run in one turn or in slices. */
export function markCallAsInTransaction(call: Call, transaction: Transaction<Command>): void {
  const { queue } = transaction;
  const hasScripts = queue.some(({ command }) => command.script !== undefined);
  call.transaction = {
    isRepeatable: queue.every(({ command }) => isCommandSafeToRerun(call, command)),
    scriptSteps: 0,
    keptBytes: 0,
    scriptSlot: hasScripts ? slotOfTransaction(transaction) : undefined,
    canCrossSlots: canCrossSlots(transaction),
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

/** Returns the monotonic time, for `endQueuedCommand`. */
export function beginQueuedCommand(call: Call, { args, db }: QueuedCommand<Command>, step: number): number {
  const { reply, session } = call;
  session.outbox.step = step;
  // `call.waitBatch` is not reset, because the transaction's reply waits for the reads of all its commands.
  call.replyBegin = reply.end;
  call.args = args;
  call.db = db ?? session.db;
  return call.server.clock.monotonicMs();
}

/** Counts the command in the statistics. Throws if the replies so far could not be delivered. */
export function endQueuedCommand(call: Call, transaction: Transaction<Command>, step: number, beganMs: number): void {
  if (step >= transaction.countedCommands) {
    call.server.stats.ranQueued((transaction.queue[step] as QueuedCommand<Command>).command, call, beganMs);
    transaction.countedCommands += 1;
  }
  const { keyspace, transaction: mode } = call;
  if (mode !== undefined) mode.keptBytes = keyspace.dropReplacedWrites(0, mode.keptBytes);
  // Integers and errors are written without a check of the limit.
  call.reply.reserveValues(0);
  requireForwardedReplySizeLimit(call);
}
