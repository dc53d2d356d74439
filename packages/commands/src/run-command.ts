/** Runs the code of one command synchronously, in a write set if it needs one. `execute.ts` states the guarantees. */
import { admitWithinBudget } from './budget-admission.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { errorReplyOfException, failsOnlyItsCommand, CommandAborted, EXEC_ABORT } from './errors.ts';
import { holdReplyUntilWriteCommits } from './key-access.ts';
import { requireForwardedReplySizeLimit } from './routing/forwarded-reply.ts';
import { recordIfKeysSpanSlots } from './routing/multi-slot-use.ts';
import { mayHaveSeveralKeys } from './table/keys.ts';

/**
 * The minimum number of keys for which a multi-key command prefetches its keys. Such a prefetch evicts the keys that
 * were already prefetched for the following pipelined commands. With fewer keys, that loss outweighs the gain.
 */
const MIN_PREFETCH_KEYS = 4;

/**
 * If the command fails, its writes are discarded and it gets an error reply. Throws `NeedsDisk` or a
 * `Restart`.
 */
export function runCommand(call: Call, command: Command): void {
  const savepoint = call.session.outbox.size;
  try {
    runCommandOrThrow(call, command);
  } catch (error) {
    call.session.outbox.truncate(savepoint);
    replyWithFailure(call, command, error);
  }
  if (call.node.clockSaver.isDue) call.waitBatch = Math.max(call.waitBatch, call.node.clockSaver.save());
}

/** Like `runCommand`, for a command of a transaction or script. Throws if the failure must end that as well. */
export function runNestedCommand(call: Call, command: Command): void {
  call.failure = undefined;
  runCommand(call, command);
  if (call.failure !== undefined && !failsOnlyItsCommand(call.failure)) throw call.failure as Error;
}

/** Like `runCommand`, but it throws if the command fails. */
export function runCommandOrThrow(call: Call, command: Command): void {
  if ((command.writes || command.needsRoom) && call.node.evictor.isActive) admitWithinBudget(call, command);
  if (command.writes) call.keyspace.prepare();
  if (!command.isSimple) recordIfKeysSpanSlots(call, command);
  if (command.opensCollections === true) runOnCollections(call, command);
  else if (command.isSimple || command.runsQueue === true || !mayHaveSeveralKeys(command, call.args)) command.run(call);
  else runOnSeveralKeys(call, command);
}

/** Discards a partial reply, and answers with the error. Other exceptions are rethrown. */
export function replyWithFailure(call: Call, command: Command, error: unknown): void {
  call.reply.truncate(call.replyBegin);
  const text = errorReplyOfException(error);
  if (text === undefined) throw error;
  call.reply.error(text);
  call.failure = error;
  command.failed?.(call);
}

/** Answers a command that has changed nothing. For EXEC, the reply says that the transaction is discarded. */
export function replyWithDiscarded(call: Call, command: Command, error: unknown): undefined {
  const text = command.runsQueue === true ? errorReplyOfException(error) : undefined;
  replyWithFailure(call, command, text === undefined ? error : new CommandAborted(EXEC_ABORT + text));
}

/** A command that only removes elements is admitted on a full disk, like DEL. */
function runOnCollections(call: Call, command: Command): void {
  if (command.needsRoom) call.node.engine.admit(false);
  runOnSeveralKeys(call, command);
}

/**
 * Runs a multi-key command. It is a separate function because it creates a closure, which would make V8 allocate on
 * every call of the enclosing function.
 */
function runOnSeveralKeys(call: Call, command: Command): void {
  const { stats } = call.server;
  const { keyspaceHits, keyspaceMisses } = stats;
  const isPrefetched = prefetchKeys(call, command);
  try {
    if (!command.writes) command.run(call);
    else if (call.keyspace.atomically(() => runWrite(call, command))) holdReplyUntilWriteCommits(call);
  } catch (error) {
    stats.keyspaceHits = keyspaceHits;
    stats.keyspaceMisses = keyspaceMisses;
    throw error;
  } finally {
    if (isPrefetched) call.keyspace.clearPrefetched();
  }
}

function runWrite(call: Call, command: Command): void {
  command.run(call);
  if (command.opensCollections === true) requireForwardedReplySizeLimit(call);
}

/**
 * Prefetches the keys of a multi-key command, so that their cache misses are served in parallel. Returns whether it
 * did; if so, the caller must call `Keyspace.clearPrefetched` after the command.
 */
function prefetchKeys({ args, db, keyspace }: Call, { keys }: Command): boolean {
  const { 0: first, 1: last, 2: step } = keys;
  if (last >= 0 || args.count + last - first < (MIN_PREFETCH_KEYS - 1) * step) return false;
  keyspace.prefetch(db, args, first, args.count + last, step);
  return true;
}
