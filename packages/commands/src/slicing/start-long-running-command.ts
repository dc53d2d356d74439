/** Starts a long run (`long-running-command.ts`) as soon as the node has memory for it, and room for its lock. */
import { Restart } from '@torc/node/scheduling/restart';
import { waitIn } from '@torc/node/scheduling/waiting-command';
import type { LockedKeySet } from '@torc/node/store/key-lock';
import { MAX_KEY_LOCKS } from '@torc/node/store/key-locks';
import type { KeyConflict } from '@torc/node/store/slot-locks';
import { copyArgs } from '../args.ts';
import type { Call } from '../call.ts';
import {
  type CommandWait,
  continueWith,
  failureStep,
  waitForLock,
  waitForTurn,
  type WaitingCall,
} from '../command-waits.ts';
import type { Command, CommandStep, LongRunningCommandWork } from '../command.ts';
import { sharedLocksOnCommandKeys } from '../locked-keys.ts';
import { commandKeysUpToLimit } from '../table/keys.ts';
import { LongRunningCommand } from './long-running-command.ts';

const TOO_MANY = `BUSY ${MAX_KEY_LOCKS} long scripts are running on this node: wait, or end them with SCRIPT KILL`;

/** Returns the wait for the run, or for something that it needs first. */
export function startLongRunningCommand(call: Call, command: Command, waiting: WaitingCall | undefined): CommandWait {
  // The abandoned attempt may have used up this turn, so the command is forwarded in a later one.
  if (call.ringHost !== undefined && !call.origin.isForwarded) return waitForTurn(call, { kind: 'forward' });
  return waitForMemory(call, command, waiting?.step) ?? lockAndRun(call, command, waiting?.arrival);
}

function waitForMemory({ node }: Call, command: Command, step: CommandStep | undefined): CommandWait | undefined {
  const { workMemory } = node;
  const hasWaited = step?.kind === 'long-run';
  const work = { stage: workMemory.execution, mayWrite: !command.isRead, hasWaited };
  // A run that has already waited for memory is not checked again, or others that were woken with it could starve it.
  if ((hasWaited && step.hasMemory) || workMemory.admits(work)) return undefined;
  const room = workMemory.waitForRoom(work, 0);
  return { reason: 'memory', until: room.then(() => ({ kind: 'long-run', hasMemory: true })) };
}

function lockAndRun(call: Call, command: Command, arrival: number | undefined): CommandWait {
  const { node } = call;
  const retry: CommandStep = { kind: 'long-run', hasMemory: false };
  const work = longWorkOf(call, command);
  const isExclusive = work.scope !== undefined;
  if (isExclusive && node.keyLocks.areAllBusy) return continueWith(failureStep(TOO_MANY));
  const queue = node.keyLocks.queueFor(isExclusive ? 'exclusive' : 'shared', arrival);
  if (queue !== undefined) return waitIn(queue, retry);
  // A lock that writes would outdate this run, and a write that waits must not be overtaken.
  const earlier = sharedLocksOnCommandKeys(call, command).find(({ isReadOnly, isAwaited }) => !isReadOnly || isAwaited);
  if (earlier !== undefined) return waitForLock(earlier, retry, true);
  const conflict = work.scope !== undefined && node.slotLocks.any ? claimSlots(call, work.scope) : undefined;
  if (conflict !== undefined) return continueWith({ kind: 'failed', error: conflict });
  const run = new LongRunningCommand(call, work);
  const { lock } = run;
  // Other runs that are woken in this turn must already find the keys locked.
  if (!isExclusive) for (const key of commandKeysUpToLimit(command, call)) lock.include(key);
  const until = node.whileOpen(run.complete()).catch(stepAfterRestart);
  return {
    reason: 'long-run',
    until,
    workBeganMs: call.server.clock.monotonicMs(),
    release: () => lock.close('released'),
  };
}

function stepAfterRestart(error: unknown): CommandStep {
  if (!(error instanceof Restart)) throw error;
  return { kind: 'failed', error };
}

/** Databases that share a partition also share the lock of a long run, so the slot is claimed in each of them. */
function claimSlots({ node, origin }: Call, scope: LockedKeySet): KeyConflict | undefined {
  const position = origin.scriptContext?.position ?? 0;
  for (const { db } of node.buckets) {
    const conflict = scope.covers(db, position) ? node.slotLocks.claimSlot({ bucket: db, position }) : undefined;
    if (conflict !== undefined) return conflict;
  }
  return undefined;
}

export function longWorkOf(outer: Call, command: Command): LongRunningCommandWork {
  if (command.longWork !== undefined) return command.longWork(outer);
  const args = copyArgs(outer.args);
  return {
    isReadOnly: !command.writes,
    run(run) {
      run.call.args = args;
      return run.command(command);
    },
  };
}
