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
 * 5. A script that runs long is also abandoned, and runs again in a worker (`scripting/long-run.ts`). Commands for its
 *    keys wait meanwhile. So is a command on a large collection (`slicing/long-command.ts`).
 */
import type { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import type { Call } from './call.ts';
import type { Command, Prepared } from './command.ts';
import { CommandAborted, EXEC_ABORT, failureText } from './errors.ts';
import { blockingCommand, blockingHold, BUSY, KEY_IS_HELD } from './held-keys.ts';
import { waitForWrite } from './key-access.ts';
import { requireDeliverable } from './routing/forwarded-reply.ts';
import { noteMultiSlotUse } from './routing/multi-slot-use.ts';
import { RUNS_LONG } from './scripting/script-time.ts';
import { runInSlices } from './slicing/long-command.ts';
import { NEEDS_SLICES } from './slicing/sliced.ts';
import { commandKeys, hasSeveralKeys } from './table/keys.ts';

/**
 * The minimum number of keys for which a multi-key command prefetches its keys. Such a prefetch evicts the keys that
 * were already prefetched for the following pipelined commands. With fewer keys, that loss outweighs the gain.
 */
const MIN_FORESEEN_KEYS = 4;

const MAX_PAGE_LOADS = 8;

/** Says that the command has only waited, and must be executed from the start. */
export const RETRY: Prepared = {};

/** Says that a script or command on the fast path runs long. It has changed nothing, and must be forwarded instead. */
export const MUST_FORWARD: Prepared = {};

/**
 * Runs a command, and returns `undefined` once the reply is written. If the command first needs asynchronous work such
 * as a disk read, returns a promise instead. The caller must then call `execute` again, passing the promise's value as
 * `prepared`; that call may return another promise. `keysAhead` lists further keys to load from disk along with the
 * command's own.
 */
export function execute(
  call: Call,
  command: Command,
  prepared?: Prepared,
  keysAhead?: () => readonly EngineKey[],
): Promise<Prepared> | undefined {
  if (prepared !== undefined && prepared !== RETRY) return runPrepared(call, command, prepared);
  if (call.node.holds.any || command.runLong !== undefined) {
    const wait = waitForScripts(call, command);
    if (wait !== undefined) return wait;
  }
  if (call.node.collectionGate.keeper !== undefined) {
    const wait = waitForCollections(call, command);
    if (wait !== undefined) return wait;
  }
  const work = command.begin?.(call);
  if (work !== undefined) return work.then(begun, beginFailed);
  try {
    run(call, command);
    if (call.session.outbox.size > 0) sendEvents(call);
    return undefined;
  } catch (error) {
    if (error instanceof NeedsDisk) return loadFor(call, command, 0, keysAhead);
    return continueLong(call, command, error);
  }
}

/** Runs a nested command whose keys are already loaded. If it fails, only its own writes are discarded. */
export function executeNested(call: Call, command: Command): void {
  const { stats } = call.server;
  stats.mark();
  run(call, command);
  stats.ran(command, call);
}

/** Like `executeNested`, but without statistics. It may throw `NeedsDisk`. */
export function executeUntimed(call: Call, command: Command): void {
  run(call, command);
}

export function loadKeys(
  { node }: Call,
  keys: readonly EngineKey[],
  keysAhead?: () => readonly EngineKey[],
): Promise<Prepared> {
  return node.load(keys, keysAhead).then(loaded, loadFailed);
}

/** Loads the keys of a command that has needed a disk read, and the page that it was looking for, if any. */
function loadFor(
  call: Call,
  command: Command,
  pageLoads: number,
  keysAhead?: () => readonly EngineKey[],
): Promise<Prepared> {
  const page = call.node.takeMissedPage();
  const keys = commandKeys(command, call);
  const loading = loadKeys(call, page === undefined ? keys : [...keys, page], keysAhead);
  const mayLoadAgain = command.opensCollections === true && pageLoads < MAX_PAGE_LOADS;
  return mayLoadAgain ? loading.then(() => ({ pageLoads: pageLoads + 1 })) : loading;
}

/**
 * Returns a promise if a long script or command holds the command's keys, or if scripts have used up this event-loop
 * turn.
 */
function waitForScripts(call: Call, command: Command): Promise<Prepared> | undefined {
  const hold = call.node.holds.any ? blockingHold(call, command) : undefined;
  if (hold?.isBusy === true) return Promise.resolve({ failure: new CommandAborted(BUSY) });
  const wait =
    hold?.waited ??
    blockingCommand(call, command)?.ended ??
    (command.runLong === undefined ? undefined : call.server.scripts.time.nextTurn);
  return wait?.then(() => RETRY);
}

/** Returns a promise if the command may create a collection, and the ring is about to allow that. */
function waitForCollections({ node, session }: Call, command: Command): Promise<Prepared> | undefined {
  const queued = command.runsQueue === true ? session.transaction?.queue.map((one) => one.command) : undefined;
  const mayCreate = (row: Command): boolean =>
    row.script !== undefined || (row.writes && row.opensCollections === true);
  return (queued ?? [command]).some(mayCreate) ? node.collectionGate.keeper?.wait()?.then(() => RETRY) : undefined;
}

function continueLong(call: Call, command: Command, error: unknown): Promise<Prepared> {
  const { runLong } = command;
  if (error === KEY_IS_HELD) return Promise.race(call.node.holds.commands.map(({ ended }) => ended)).then(() => RETRY);
  if (error === NEEDS_SLICES) {
    return call.ringHost === undefined || call.isForwarded ? runInSlices(call, command) : Promise.resolve(MUST_FORWARD);
  }
  if (error !== RUNS_LONG || runLong === undefined) throw error;
  return call.localScriptAt === undefined ? runLong(call) : Promise.resolve(MUST_FORWARD);
}

function run(call: Call, command: Command): void {
  const savepoint = call.session.outbox.size;
  try {
    if (command.writes) call.keyspace.prepare();
    if (!command.isSimple) noteMultiSlotUse(call, command);
    if (command.opensCollections === true) runOnCollections(call, command);
    else if (command.isSimple || command.runsQueue === true || !hasSeveralKeys(command, call.args)) command.run(call);
    else runOnSeveralKeys(call, command);
  } catch (error) {
    call.session.outbox.truncate(savepoint);
    fail(call, command, error);
  }
}

function sendEvents({ node, session, waitBatch }: Call): void {
  node.foundExpiries.deleteAll();
  session.outbox.sendEvents(node.broker, waitBatch);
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
  const isForeseen = foreseeKeys(call, command);
  try {
    if (!command.writes) command.run(call);
    else if (call.keyspace.atomically(() => runWrite(call, command))) waitForWrite(call);
  } catch (error) {
    stats.keyspaceHits = keyspaceHits;
    stats.keyspaceMisses = keyspaceMisses;
    throw error;
  } finally {
    if (isForeseen) call.keyspace.forget();
  }
}

function runWrite(call: Call, command: Command): void {
  command.run(call);
  if (command.opensCollections === true) requireDeliverable(call);
}

/**
 * Prefetches the keys of a multi-key command, so that their cache misses are served in parallel. Returns whether it
 * did; if so, the caller must call `Keyspace.forget` after the command.
 */
function foreseeKeys({ args, db, keyspace }: Call, { keys }: Command): boolean {
  const { 0: first, 1: last, 2: step } = keys;
  if (last >= 0 || args.count + last - first < (MIN_FORESEEN_KEYS - 1) * step) return false;
  keyspace.foresee(db, args, first, args.count + last, step);
  return true;
}

function runPrepared(call: Call, command: Command, prepared: Prepared): Promise<Prepared> | undefined {
  const { result, failure, finish, pageLoads } = prepared;
  if (failure !== undefined) return failUnstarted(call, command, failure);
  if (finish !== undefined) return finishLong(call, command, finish);
  const wait = command.begin === undefined ? waitForScripts(call, command) : undefined;
  if (wait !== undefined) return wait;
  call.result = result;
  try {
    if (pageLoads === undefined) call.node.withLoaded(() => run(call, command));
    else run(call, command);
  } catch (error) {
    if (error instanceof NeedsDisk && pageLoads !== undefined) return loadFor(call, command, pageLoads);
    return continueLong(call, command, error);
  } finally {
    call.result = undefined;
  }
  sendEvents(call);
  return undefined;
}

function finishLong(call: Call, command: Command, finish: (call: Call) => boolean): Promise<Prepared> | undefined {
  let isFinished: boolean;
  try {
    isFinished = finish(call);
  } catch (error) {
    if (failureText(error) === undefined) throw error;
    return failUnstarted(call, command, error);
  }
  if (!isFinished) return execute(call, command);
  sendEvents(call);
  return undefined;
}

/** Answers a command that has changed nothing. For EXEC, the reply says that the transaction is discarded. */
function failUnstarted(call: Call, command: Command, error: unknown): undefined {
  const text = command.runsQueue === true ? failureText(error) : undefined;
  fail(call, command, text === undefined ? error : new CommandAborted(EXEC_ABORT + text));
}

/** Discards a partial reply, and answers with the error. `NeedsDisk` and bugs are rethrown. */
function fail(call: Call, command: Command, error: unknown): void {
  call.reply.truncate(call.replyBegin);
  const text = failureText(error);
  if (text === undefined) throw error;
  call.reply.error(text);
  call.failure = error;
  command.failed?.(call);
}

function begun(result: unknown): Prepared {
  return { result };
}

function beginFailed(error: unknown): Prepared {
  return { failure: expected(error) };
}

function loaded(): Prepared {
  return {};
}

/**
 * Ignores an expected error that occurred while loading a command's keys from disk. The command is then run again, and
 * gets the same error when it reads the affected key.
 */
function loadFailed(error: unknown): Prepared {
  expected(error);
  return {};
}

function expected(error: unknown): Error {
  if (failureText(error) === undefined) throw error;
  return error as Error;
}
