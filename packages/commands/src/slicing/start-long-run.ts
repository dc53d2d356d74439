/** Starts a long run (`long-run.ts`) as soon as the node has room for its hold. */
import { MAX_HOLDS } from '@torc/node/store/key-holds';
import { copyArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command, LongWork, Prepared } from '../command.ts';
import { CommandAborted } from '../errors.ts';
import { sharedHoldsOn } from '../held-keys.ts';
import { RETRY_LONG } from '../restart.ts';
import { LongRun } from './long-run.ts';

const TOO_MANY = `BUSY ${MAX_HOLDS} long scripts are running on this node: wait, or end them with SCRIPT KILL`;

/** `hasWaited` says that the command has been here before. */
export function startLongRun(call: Call, command: Command, hasWaited: boolean): Promise<Prepared> {
  const { node } = call;
  const work = command.longWork?.(call) ?? commandWork(call, command);
  const isExclusive = work.scope !== undefined;
  if (isExclusive && node.holds.areAllBusy) return Promise.resolve({ failure: new CommandAborted(TOO_MANY) });
  const wait =
    node.holds.waitForVacancy(isExclusive, hasWaited) ??
    sharedHoldsOn(call, command).find(({ isAwaited }) => isAwaited)?.waited;
  return wait?.then(() => RETRY_LONG) ?? node.whileOpen(new LongRun(call, work).complete());
}

function commandWork(outer: Call, command: Command): LongWork {
  const { isForwarded, isWoken } = outer;
  const args = copyArgs(outer.args);
  return {
    run(run) {
      run.call.args = args;
      run.call.isForwarded = isForwarded;
      run.call.isWoken = isWoken;
      return run.command(command);
    },
  };
}
