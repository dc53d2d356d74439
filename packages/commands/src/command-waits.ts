/** Describes the waits that several parts of `execute.ts` begin (`docs/internals/waiting.md`). */
import type { AwaitedLock } from '@torc/node/scheduling/restart';
import { type Wait, waitIn, type WaitingCommand } from '@torc/node/scheduling/waiting-command';
import type { Call } from './call.ts';
import type { CommandStep } from './command.ts';
import { CommandAborted } from './errors.ts';

export type WaitingCall = WaitingCommand<CommandStep>;
export type CommandWait = Wait<CommandStep>;

/** Ends the current attempt, and makes the next one in the same event-loop turn. */
export function continueWith(next: CommandStep): CommandWait {
  return { reason: 'turn', until: Promise.resolve(next) };
}

export function failureStep(reply: string): CommandStep {
  return { kind: 'failed', error: new CommandAborted(reply) };
}

/** Calls of the embedded library continue at once, because later calls would overtake them. */
export function waitForTurn({ node, origin }: Call, next: CommandStep): CommandWait {
  return origin.isEmbedded ? continueWith(next) : waitIn(node.scheduler.nextTurn, next);
}

/** As in `waitForTurn`, a call of the embedded library does not wait for the scheduler once the lock has ended. */
export function waitForLock({ origin }: Call, lock: AwaitedLock, next: CommandStep, opensLock: boolean): CommandWait {
  const wait = waitIn(opensLock ? lock.successors : lock.waiters, next);
  return origin.isEmbedded ? { ...wait, until: lock.waited.then(() => next) } : wait;
}
