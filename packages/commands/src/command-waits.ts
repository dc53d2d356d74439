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

export function waitForTurn({ node }: Call, next: CommandStep): CommandWait {
  return waitIn(node.scheduler.nextTurn, next);
}

export function waitForLock(lock: AwaitedLock, next: CommandStep, opensLock: boolean): CommandWait {
  return waitIn(opensLock ? lock.successors : lock.waiters, next);
}
