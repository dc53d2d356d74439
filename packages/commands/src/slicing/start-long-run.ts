/** Starts a long run (`long-run.ts`) as soon as the node has room for its lock. */
import { MAX_HOLDS } from '@torc/node/store/key-holds';
import { copyArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command, LongRunWork, Preparation } from '../command.ts';
import { CommandAborted } from '../errors.ts';
import { sharedHoldsOn } from '../held-keys.ts';
import { RETRY_IN_SLICES } from '../restart.ts';
import { firstKeysOf } from '../table/keys.ts';
import { LongRun } from './long-run.ts';

const TOO_MANY = `BUSY ${MAX_HOLDS} long scripts are running on this node: wait, or end them with SCRIPT KILL`;

/** `hasWaited` says that the command has already waited for its lock, and so keeps its place in the queue. */
export function startLongRun(call: Call, command: Command, hasWaited: boolean): Promise<Preparation> {
  const { node } = call;
  const work = command.longWork?.(call) ?? commandWork(call, command);
  const isExclusive = work.scope !== undefined;
  if (isExclusive && node.holds.areAllBusy) return Promise.resolve({ failure: new CommandAborted(TOO_MANY) });
  // A lock that writes would outdate this run, and a write that waits must not be overtaken.
  const wait =
    node.holds.waitForVacancy(isExclusive, hasWaited) ??
    sharedHoldsOn(call, command).find(({ isReadOnly, isAwaited }) => !isReadOnly || isAwaited)?.waited;
  if (wait !== undefined) return wait.then(() => RETRY_IN_SLICES);
  const run = new LongRun(call, work);
  // Other runs that are woken in this turn must already find the keys locked.
  if (!isExclusive) for (const key of firstKeysOf(command, call)) run.hold.include(key);
  return node.whileOpen(run.complete());
}

function commandWork(outer: Call, command: Command): LongRunWork {
  const args = copyArgs(outer.args);
  return {
    isReadOnly: !command.writes,
    run(run) {
      run.call.args = args;
      return run.command(command);
    },
  };
}
