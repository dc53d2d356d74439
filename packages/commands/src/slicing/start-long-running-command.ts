/** Starts a long run (`long-running-command.ts`) as soon as the node has room for its lock. */
import type { LockedKeySet } from '@torc/node/store/key-lock';
import { MAX_KEY_LOCKS } from '@torc/node/store/key-locks';
import type { KeyConflict } from '@torc/node/store/slot-locks';
import { copyArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command, LongRunningCommandWork, CommandPreparationResult } from '../command.ts';
import { CommandAborted } from '../errors.ts';
import { sharedLocksOnCommandKeys } from '../locked-keys.ts';
import { resumeAfter, RETRY_AS_LONG_RUNNING } from '../restart.ts';
import { commandKeysUpToLimit } from '../table/keys.ts';
import { LongRunningCommand } from './long-running-command.ts';

const TOO_MANY = `BUSY ${MAX_KEY_LOCKS} long scripts are running on this node: wait, or end them with SCRIPT KILL`;

/**
 * `hasWaited` says that the command has already waited for its lock, and so keeps its place in the queue. It may reject
 * with a `KeyConflict`.
 */
export function startLongRunningCommand(
  call: Call,
  command: Command,
  hasWaited: boolean,
): Promise<CommandPreparationResult> {
  const { node } = call;
  const work = longWorkOf(call, command);
  const isExclusive = work.scope !== undefined;
  if (isExclusive && node.keyLocks.areAllBusy) return Promise.resolve({ failure: new CommandAborted(TOO_MANY) });
  const vacancy = node.keyLocks.waitForVacancy(isExclusive, hasWaited, call.origin.isEmbedded);
  if (vacancy !== undefined) return vacancy.then(() => RETRY_AS_LONG_RUNNING);
  // A lock that writes would outdate this run, and a write that waits must not be overtaken.
  const earlier = sharedLocksOnCommandKeys(call, command).find(({ isReadOnly, isAwaited }) => !isReadOnly || isAwaited);
  if (earlier !== undefined) return resumeAfter(call, earlier.waited, RETRY_AS_LONG_RUNNING);
  const conflict = work.scope !== undefined && node.slotLocks.any ? claimSlots(call, work.scope) : undefined;
  if (conflict !== undefined) return Promise.reject(conflict);
  const run = new LongRunningCommand(call, work);
  // Other runs that are woken in this turn must already find the keys locked.
  if (!isExclusive) for (const key of commandKeysUpToLimit(command, call)) run.lock.include(key);
  return node.whileOpen(run.complete());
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
