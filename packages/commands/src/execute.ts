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
import { Restart } from '@torc/node/scheduling/restart';
import { waitIn } from '@torc/node/scheduling/waiting-command';
import { keysOfPageRange } from '@torc/node/store/collections/page-key';
import type { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import type { Call } from './call.ts';
import { type CommandWait, continueWith, failureStep, waitForLock, type WaitingCall } from './command-waits.ts';
import type { Command, CommandStep, RunStep } from './command.ts';
import { errorReplyOfException } from './errors.ts';
import { conflictingKeyLock, SCRIPT_BUSY_ERROR } from './locked-keys.ts';
import { loadKeysFromDisk, mayReadStringPages } from './load-keys.ts';
import type { ReplyRenderer } from './render.ts';
import { replyWithDiscarded, runCommand } from './run-command.ts';
import { startLongRunningCommand } from './slicing/start-long-running-command.ts';
import { commandKeys, commandKeysUpToLimit } from './table/keys.ts';

const MAX_PAGE_LOADS = 8;

const START: CommandStep = { kind: 'start' };

/**
 * Makes one attempt, and returns `undefined` once the reply is written. Otherwise the command waits
 * (`docs/internals/waiting.md`), and the caller owns the result: when it resumes, the caller passes it to `execute` as
 * `waiting`. `keysAhead` lists further keys to load from disk along with the command's own. A caller that keeps `call`
 * must call `forgetLargeValues` before it waits or becomes idle.
 */
export function execute(
  call: Call,
  command: Command,
  waiting?: WaitingCall,
  keysAhead?: () => readonly EngineKey[],
): WaitingCall | undefined {
  const { runSize } = call.node;
  const { stats } = call.server;
  const { keyspaceHits, keyspaceMisses } = stats;
  runSize.begin(
    !command.isRead,
    call.origin.isForwarded ? 2 * requestBytesOf(call, command) : 0,
    waiting?.step?.kind === 'run' ? waiting.step.reservation : undefined,
  );
  if (call.origin.isEmbedded || !command.mayWaitForMemory) runSize.exempt();
  let wait: CommandWait | undefined;
  try {
    wait =
      waiting === undefined ? start(call, command, undefined, keysAhead) : resume(call, command, waiting, keysAhead);
  } catch (error) {
    if (!(error instanceof Restart)) throw error;
    wait = waitAfter(error, call, command, waiting);
  } finally {
    runSize.end(wait === undefined);
  }
  if (wait === undefined) return undefined;
  // The next attempt counts its lookups again.
  stats.keyspaceHits = keyspaceHits;
  stats.keyspaceMisses = keyspaceMisses;
  return (waiting ?? call.node.scheduler.newCommand<CommandStep>()).wait(wait);
}

/**
 * The size of a command's arguments, or of the transaction that it runs. The sender of a forwarded command has admitted
 * these bytes. If they waited again at the leader, a write could miss its time limit and become a hint.
 */
export function requestBytesOf({ args, session }: Call, { runsQueue }: Command): number {
  if (runsQueue === true) return session.transaction?.keptBytes ?? 0;
  return (args.ends[args.count - 1] as number) - (args.starts[0] as number);
}

function start(
  call: Call,
  command: Command,
  arrival: number | undefined,
  keysAhead?: () => readonly EngineKey[],
): CommandWait | undefined {
  if (call.node.keyLocks.any) {
    const wait = waitForKeyLocks(call, command, START);
    if (wait !== undefined) return wait;
  }
  if (command.begin !== undefined) {
    const prepared = prepare(call, command, arrival);
    if (typeof prepared === 'function') {
      call.node.turnBudget.checkClockNext();
      return runPrepared(call, command, { kind: 'run', result: prepared });
    }
    if (prepared !== undefined) return prepared;
  }
  try {
    runCommand(call, command);
  } catch (error) {
    if (error instanceof NeedsDisk) return waitForDisk(call, command, 0, keysAhead);
    throw error;
  }
  if (call.session.outbox.size > 0) sendEvents(call);
  return undefined;
}

function resume(
  call: Call,
  command: Command,
  waiting: WaitingCall,
  keysAhead?: () => readonly EngineKey[],
): CommandWait | undefined {
  const { arrival, step = START } = waiting;
  switch (step.kind) {
    case 'start':
    case 'forward':
    case 'return':
      return start(call, command, arrival, keysAhead);
    case 'run':
      return runPrepared(call, command, step);
    case 'long-run':
      return (
        waitForKeyLocks(call, command, { kind: 'long-run', hasMemory: false }) ??
        startLongRunningCommand(call, command, waiting)
      );
    case 'apply': {
      // A long run must not apply its writes in the middle of a flush. It may have used other databases than `call.db`.
      const barrier = call.node.keyLocks.barrierIn(call.origin.partition);
      return barrier === undefined ? applyLongRun(call, command, step.apply) : waitForLock(barrier, step, false);
    }
    case 'failed':
      if (step.error instanceof Restart) throw step.error;
      return replyWithDiscarded(call, command, step.error);
  }
}

/** Returns the wait that follows an abandoned attempt. */
function waitAfter(restart: Restart, call: Call, command: Command, waiting: WaitingCall | undefined): CommandWait {
  const { node, origin } = call;
  const { need } = restart;
  switch (need.kind) {
    case 'long-run':
      return startLongRunningCommand(call, command, waiting);
    case 'turn':
      return waitIn(node.scheduler.nextTurn, START);
    case 'memory':
      node.probe.reached('command: waits for memory');
      return {
        reason: 'memory',
        until: node.runSize.reserve().then((reservation) => ({ kind: 'run', reservation, pageLoads: 0 })),
      };
    case 'key-lock':
      return waitForLock(need.lock, START, false);
    case 'cross-slot':
      return continueWith(origin.isForwarded ? { kind: 'return', result: 'cross-slot' } : { kind: 'forward' });
    case 'transaction':
      // Only a routed command has an age and a deadline, and can be returned to its sender.
      if (!origin.isForwarded) return continueWith({ kind: 'forward' });
      return { reason: 'transaction', until: need.wait().then(stepAfterConflict) };
    case 'formats':
      return {
        reason: 'pause',
        until: need.wait().then((error) => (error === undefined ? START : failureStep(error))),
      };
    case 'records':
      // Commands across slots make their attempts in `cross-slot/cross-slot-call.ts`.
      throw restart;
  }
}

function stepAfterConflict(outcome: 'changed' | 'in-doubt' | 'busy'): CommandStep {
  if (outcome === 'busy') return failureStep(SCRIPT_BUSY_ERROR);
  return outcome === 'in-doubt' ? { kind: 'return', result: 'in-doubt' } : START;
}

/** Loads the keys of a command that has needed a disk read, the pages that it was looking for, and its index rows. */
function waitForDisk(
  call: Call,
  command: Command,
  pageLoads: number,
  keysAhead?: () => readonly EngineKey[],
): CommandWait {
  const pages = keysOfPageRange(call.node.takeMissedStringPages());
  const page = call.node.takeMissedPage();
  if (page !== undefined) pages.push(page);
  // A transaction with many keys gets here only if it cannot run in slices.
  const keys = command.runsQueue === true ? commandKeys(command, call) : commandKeysUpToLimit(command, call);
  const others = command.isRead ? pages : [...pages, ...call.node.search.rowKeysOf(keys)];
  const loading = loadKeysFromDisk(call, others.length === 0 ? keys : [...keys, ...others], keysAhead);
  const mayLoadAgain =
    (command.opensCollections === true || mayReadStringPages(call, command)) && pageLoads < MAX_PAGE_LOADS;
  const { reservation } = call.node.runSize;
  const next: RunStep = { kind: 'run', pageLoads: mayLoadAgain ? pageLoads + 1 : undefined, reservation };
  return { reason: 'disk', until: (reservation?.keepDuring(loading) ?? loading).then(() => next) };
}

/** Returns a wait if a long run has locked the command's keys. */
function waitForKeyLocks(call: Call, command: Command, next: CommandStep): CommandWait | undefined {
  const lock = call.node.keyLocks.any ? conflictingKeyLock(call, command) : undefined;
  if (lock?.isBusy === true) return continueWith(failureStep(SCRIPT_BUSY_ERROR));
  return lock && waitForLock(lock, next, next.kind === 'long-run' || mayOpenBarrier(command));
}

/** Whether the command may lock a whole database in its `begin` step, as FLUSHDB does. */
function mayOpenBarrier({ begin, writes }: Command): boolean {
  return begin !== undefined && writes;
}

/**
 * Calls the command's `begin`. Returns a wait if the command must queue or `begin` is still working, the reply if it is
 * already complete, and `undefined` if there is nothing to prepare.
 */
function prepare(call: Call, command: Command, arrival: number | undefined): CommandWait | ReplyRenderer | undefined {
  const queue = mayOpenBarrier(command) ? call.node.keyLocks.queueFor('barrier', arrival) : undefined;
  if (queue !== undefined) return waitIn(queue, START);
  const workBeganMs = command.timesAsyncWork ? call.server.clock.monotonicMs() : undefined;
  const begun = command.begin?.(call);
  if (!(begun instanceof Promise)) return begun;
  const until = begun.then((result): CommandStep => ({ kind: 'run', result }), preparationFailed);
  return { reason: 'preparation', until, workBeganMs };
}

function preparationFailed(error: unknown): CommandStep {
  if (errorReplyOfException(error) === undefined) throw error;
  return { kind: 'failed', error: error as Error };
}

function runPrepared(call: Call, command: Command, { result, pageLoads }: RunStep): CommandWait | undefined {
  const wait = command.begin === undefined ? waitForKeyLocks(call, command, START) : undefined;
  if (wait !== undefined) return wait;
  call.result = result;
  try {
    if (pageLoads === undefined) call.node.withLoaded(() => runCommand(call, command));
    else runCommand(call, command);
  } catch (error) {
    if (error instanceof NeedsDisk && pageLoads !== undefined) return waitForDisk(call, command, pageLoads);
    throw error;
  } finally {
    call.result = undefined;
  }
  sendEvents(call);
  return undefined;
}

function applyLongRun(call: Call, command: Command, apply: (call: Call) => boolean): CommandWait | undefined {
  call.node.runSize.exempt();
  try {
    if (!apply(call)) return continueWith(START);
  } catch (error) {
    if (errorReplyOfException(error) === undefined) throw error;
    return replyWithDiscarded(call, command, error);
  }
  sendEvents(call);
  return undefined;
}

function sendEvents({ node, session, waitBatch }: Call): void {
  node.lazyExpiry.deleteAll();
  session.outbox.sendEvents(node.broker, waitBatch);
}
