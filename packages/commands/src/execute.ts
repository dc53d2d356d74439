/**
 * Executes a command. Every command goes through `execute`, whether it comes from a client connection, from another
 * node or from the embedded library, and also when it runs without a leader.
 *
 * 1. A command runs within one event-loop turn and writes exactly one reply. If it throws an expected exception, an
 *    error replaces that reply.
 * 2. A multi-key command buffers its writes in a write set, so it changes all of its keys or none. So does a command
 *    that changes a collection. A command on one string needs no buffer, because it reads first and writes only once.
 * 3. If a command needs a disk read, it is abandoned without side effects. Its keys are loaded asynchronously, and it
 *    runs again. The second attempt uses blocking reads for any data that is still not in memory. Pages of
 *    collections are found one level at a time, so a command may load up to eight before it blocks.
 * 4. The messages and keyspace events of a command share the fate of its writes (`pubsub/outbox.ts`).
 * 5. A command, transaction or script that runs long is also abandoned, and runs again in slices
 *    (`slicing/long-running-command.ts`). Conflicting commands wait meanwhile.
 * 6. A command that meets the lock or intent of a command across slots is abandoned too, and runs again after that.
 * 7. So is a command that turns out to be large while the node has no memory for it (`@torc/node/memory/work-memory`).
 */
import { NEEDS_MEMORY_ERROR } from '@torc/node/memory/run-size-meter';
import { keysOfPageRange } from '@torc/node/store/collections/page-key';
import { KeyConflict } from '@torc/node/store/slot-locks';
import type { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import type { Call } from './call.ts';
import type { Command, CommandPreparationResult } from './command.ts';
import { CommandAborted, errorReplyOfException } from './errors.ts';
import { conflictingKeyLock, SCRIPT_BUSY_ERROR } from './locked-keys.ts';
import { loadKeysFromDisk, mayReadStringPages } from './load-keys.ts';
import {
  RESTART_ON_LOCKED_KEY_SIGNAL,
  MUST_FORWARD_TO_LEADER,
  RETRY_COMMAND_AFTER_WAIT,
  RETRY_AS_LONG_RUNNING,
  START_AS_LONG_RUNNING,
  RESTART_AS_LONG_RUNNING_SIGNAL,
  RESTART_NEXT_EVENT_LOOP_TURN_SIGNAL,
  KEY_IS_IN_DOUBT,
  resumeAfter,
  MUST_RUN_ACROSS_SLOTS,
  RESTART_ACROSS_SLOTS_SIGNAL,
  RESTART_AFTER_FORMAT_UPGRADE_SIGNAL,
} from './restart.ts';
import { replyWithDiscarded, runCommand } from './run-command.ts';
import { startLongRunningCommand } from './slicing/start-long-running-command.ts';
import { commandKeys, commandKeysUpToLimit } from './table/keys.ts';

const MAX_PAGE_LOADS = 8;

/**
 * Runs a command, and returns `undefined` once the reply is written. If the command first needs asynchronous work such
 * as a disk read, returns a promise instead. The caller must then call `execute` again, passing the promise's value as
 * `prepared`; that call may return another promise. `keysAhead` lists further keys to load from disk along with the
 * command's own. A caller that keeps `call` must call `forgetLargeValues` before it waits or becomes idle.
 */
export function execute(
  call: Call,
  command: Command,
  prepared?: CommandPreparationResult,
  keysAhead?: () => readonly EngineKey[],
): Promise<CommandPreparationResult> | undefined {
  const { runSize } = call.node;
  const { stats } = call.server;
  const { keyspaceHits, keyspaceMisses } = stats;
  runSize.begin(
    !command.isRead,
    call.origin.isForwarded ? 2 * requestBytesOf(call, command) : 0,
    prepared?.reservation,
  );
  if (call.origin.isEmbedded || !command.mayWaitForMemory) runSize.exempt();
  let waiting: Promise<CommandPreparationResult> | undefined;
  try {
    waiting = attempt(call, command, prepared, keysAhead);
  } finally {
    runSize.end(waiting === undefined);
  }
  if (waiting === undefined) return undefined;
  // The next attempt counts its lookups again.
  stats.keyspaceHits = keyspaceHits;
  stats.keyspaceMisses = keyspaceMisses;
  return waiting;
}

/**
 * The size of a command's arguments, or of the transaction that it runs. The sender of a forwarded command has admitted
 * these bytes. If they waited again at the leader, a write could miss its time limit and become a hint.
 */
export function requestBytesOf({ args, session }: Call, { runsQueue }: Command): number {
  if (runsQueue === true) return session.transaction?.keptBytes ?? 0;
  return (args.ends[args.count - 1] as number) - (args.starts[0] as number);
}

function attempt(
  call: Call,
  command: Command,
  prepared?: CommandPreparationResult,
  keysAhead?: () => readonly EngineKey[],
): Promise<CommandPreparationResult> | undefined {
  if (prepared !== undefined && prepared !== RETRY_COMMAND_AFTER_WAIT) return runPrepared(call, command, prepared);
  if (call.node.keyLocks.any) {
    const wait = waitForKeyLocks(call, command, RETRY_COMMAND_AFTER_WAIT);
    if (wait !== undefined) return wait;
  }
  if (call.node.collectionGate.keeper !== undefined) {
    const wait = waitForCollections(call, command);
    if (wait !== undefined) return wait;
  }
  if (
    mayOpenBarrier(command) &&
    prepared === undefined &&
    !call.origin.isEmbedded &&
    call.node.keyLocks.areWaitersResuming
  )
    return call.node.keyLocks.yieldToShortCommands().then(() => RETRY_COMMAND_AFTER_WAIT);
  const work = command.begin?.(call);
  if (work !== undefined) return work.then(begun, beginFailed);
  try {
    runCommand(call, command);
    if (call.session.outbox.size > 0) sendEvents(call);
    return undefined;
  } catch (error) {
    if (error instanceof NeedsDisk) return loadFor(call, command, 0, keysAhead);
    return restart(call, command, error);
  }
}

/** Loads the keys of a command that has needed a disk read, and the pages that it was looking for, if any. */
function loadFor(
  call: Call,
  command: Command,
  pageLoads: number,
  keysAhead?: () => readonly EngineKey[],
): Promise<CommandPreparationResult> {
  const pages = keysOfPageRange(call.node.takeMissedStringPages());
  const page = call.node.takeMissedPage();
  if (page !== undefined) pages.push(page);
  // A transaction with many keys gets here only if it cannot run in slices.
  const keys = command.runsQueue === true ? commandKeys(command, call) : commandKeysUpToLimit(command, call);
  const loading = loadKeysFromDisk(call, pages.length === 0 ? keys : [...keys, ...pages], keysAhead);
  const mayLoadAgain =
    (command.opensCollections === true || mayReadStringPages(call, command)) && pageLoads < MAX_PAGE_LOADS;
  const { reservation } = call.node.runSize;
  if (!mayLoadAgain && reservation === undefined) return loading;
  const next = { pageLoads: mayLoadAgain ? pageLoads + 1 : undefined, reservation };
  return (reservation?.keepDuring(loading) ?? loading).then(() => next);
}

/** Returns a promise if a long run has locked the command's keys. After the wait, it resolves to `next`. */
function waitForKeyLocks(
  call: Call,
  command: Command,
  next: CommandPreparationResult,
): Promise<CommandPreparationResult> | undefined {
  const lock = call.node.keyLocks.any ? conflictingKeyLock(call, command) : undefined;
  if (lock?.isBusy === true) return Promise.resolve({ failure: new CommandAborted(SCRIPT_BUSY_ERROR) });
  return lock && resumeAfter(call, lock.waited, next, next === RETRY_AS_LONG_RUNNING || mayOpenBarrier(command));
}

/** Whether the command may lock a whole database in its `begin` step, as FLUSHDB does. */
function mayOpenBarrier({ begin, writes }: Command): boolean {
  return begin !== undefined && writes;
}

/** Returns a promise if the command may create a collection, and the ring is about to allow that. */
function waitForCollections({ node, session }: Call, command: Command): Promise<CommandPreparationResult> | undefined {
  const queued = command.runsQueue === true ? session.transaction?.queue.map((one) => one.command) : undefined;
  const mayCreate = (row: Command): boolean =>
    row.script !== undefined || (row.writes && row.opensCollections === true);
  return (queued ?? [command]).some(mayCreate)
    ? node.collectionGate.keeper?.wait()?.then(() => RETRY_COMMAND_AFTER_WAIT)
    : undefined;
}

/** Continues a command that has been abandoned because it must wait. Other exceptions are rethrown. */
function restart(call: Call, command: Command, error: unknown): Promise<CommandPreparationResult> {
  const { keyLocks, runSize, workBudget } = call.node;
  if (error === NEEDS_MEMORY_ERROR) {
    call.node.probe.reached('command: waits for memory');
    return runSize.reserve().then((reservation) => ({ reservation, pageLoads: 0 }));
  }
  if (error instanceof KeyConflict || error === RESTART_ACROSS_SLOTS_SIGNAL) {
    // Only a routed command has an age and a deadline, and can be returned to its sender.
    if (!call.origin.isForwarded) return Promise.resolve(MUST_FORWARD_TO_LEADER);
    if (!(error instanceof KeyConflict)) return Promise.resolve(MUST_RUN_ACROSS_SLOTS);
    return error.wait().then((outcome) => {
      if (outcome === 'busy') return { failure: new CommandAborted(SCRIPT_BUSY_ERROR) };
      return outcome === 'in-doubt' ? KEY_IS_IN_DOUBT : RETRY_COMMAND_AFTER_WAIT;
    });
  }
  if (error === RESTART_ON_LOCKED_KEY_SIGNAL) {
    const waits = keyLocks.all.filter(({ isAwaited }) => isAwaited).map(({ waited }) => waited);
    return resumeAfter(call, Promise.race(waits), RETRY_COMMAND_AFTER_WAIT);
  }
  if (error === RESTART_NEXT_EVENT_LOOP_TURN_SIGNAL) return workBudget.nextTurn().then(() => RETRY_COMMAND_AFTER_WAIT);
  if (error === RESTART_AFTER_FORMAT_UPGRADE_SIGNAL)
    return resumeAfter(call, call.node.formatGate.shortWait, RETRY_COMMAND_AFTER_WAIT);
  if (error !== RESTART_AS_LONG_RUNNING_SIGNAL) throw error;
  return runLong(call, command, undefined);
}

/** `prepared` is the result of the command's last wait, or `undefined` if it has only just turned out to be long. */
function runLong(
  call: Call,
  command: Command,
  prepared: CommandPreparationResult | undefined,
): Promise<CommandPreparationResult> {
  // The abandoned attempt may have used up this turn, so the command is forwarded in a later one.
  if (call.ringHost !== undefined && !call.origin.isForwarded)
    return resumeAfter(call, Promise.resolve(), MUST_FORWARD_TO_LEADER);
  const { workMemory } = call.node;
  const hasWaited = prepared !== undefined;
  const work = { stage: workMemory.execution, mayWrite: !command.isRead, hasWaited };
  // A run that has already waited for memory is not checked again, or others that were woken with it could starve it.
  if (prepared !== START_AS_LONG_RUNNING && !workMemory.admits(work))
    return workMemory.waitForRoom(work, 0).then(() => START_AS_LONG_RUNNING);
  const run = startLongRunningCommand(call, command, hasWaited);
  return call.ringHost === undefined ? run : run.catch((error: unknown) => restart(call, command, error));
}

function sendEvents({ node, session, waitBatch }: Call): void {
  node.lazyExpiry.deleteAll();
  session.outbox.sendEvents(node.broker, waitBatch);
}

function runPrepared(
  call: Call,
  command: Command,
  prepared: CommandPreparationResult,
): Promise<CommandPreparationResult> | undefined {
  const { result, failure, finish, pageLoads } = prepared;
  if (failure !== undefined) return replyWithDiscarded(call, command, failure);
  if (finish !== undefined) {
    // A long run must not apply its writes in the middle of a flush. It may have used other databases than `call.db`.
    return (
      call.node.keyLocks.barrierIn(call.origin.partition)?.waited.then(() => prepared) ??
      finishLong(call, command, finish)
    );
  }
  if (prepared === RETRY_AS_LONG_RUNNING || prepared === START_AS_LONG_RUNNING)
    return waitForKeyLocks(call, command, RETRY_AS_LONG_RUNNING) ?? runLong(call, command, prepared);
  const wait = command.begin === undefined ? waitForKeyLocks(call, command, RETRY_COMMAND_AFTER_WAIT) : undefined;
  if (wait !== undefined) return wait;
  call.result = result;
  try {
    if (pageLoads === undefined) call.node.withLoaded(() => runCommand(call, command));
    else runCommand(call, command);
  } catch (error) {
    if (error instanceof NeedsDisk && pageLoads !== undefined) return loadFor(call, command, pageLoads);
    return restart(call, command, error);
  } finally {
    call.result = undefined;
  }
  sendEvents(call);
  return undefined;
}

function finishLong(
  call: Call,
  command: Command,
  finish: (call: Call) => boolean,
): Promise<CommandPreparationResult> | undefined {
  let isFinished: boolean;
  call.node.runSize.exempt();
  try {
    isFinished = finish(call);
  } catch (error) {
    if (errorReplyOfException(error) === undefined) throw error;
    return replyWithDiscarded(call, command, error);
  }
  if (!isFinished) return Promise.resolve(RETRY_COMMAND_AFTER_WAIT);
  sendEvents(call);
  return undefined;
}

function begun(result: unknown): CommandPreparationResult {
  return { result };
}

function beginFailed(error: unknown): CommandPreparationResult {
  if (errorReplyOfException(error) === undefined) throw error;
  return { failure: error as Error };
}
