/** A leader whose majority does not answer first holds new commands, and then steps down. */
import { isCommitted } from './commits.ts';
import type { ProtocolContext } from '../protocol-context.ts';
import type { LeaderState } from './leader-state.ts';

/** Notes in `led` whether it holds commands, and answers whether it has to step down. */
export function reviewWait(
  state: LeaderState,
  { nowMs, options, timeouts }: ProtocolContext,
  stalledMs: number,
): 'leads' | 'stuck' {
  if (nowMs > state.handOverEndMs) state.successor = undefined;
  // Patience covers a short stall. After a long one the wait begins anew, or the next review would count the stall.
  if (stalledMs > options.stuckMs) state.waitingSinceMs = nowMs;
  // Not every host asks for a notice: a write that is not committed waits, too.
  const isWaiting = state.waits.length > 0 || (state.serves && !isCommitted(state, state.touched));
  const waitedMs = isWaiting ? nowMs - Math.max(state.waitingSinceMs, state.group?.advancedMs ?? 0) : 0;
  if (state.successor === undefined) state.isHolding = waitedMs > options.leaseMs + timeouts.extraMs;
  const stuckMs = options.stuckMs + timeouts.extraMs + stalledMs;
  return waitedMs > stuckMs || (!state.serves && nowMs - state.progressMs > stuckMs) ? 'stuck' : 'leads';
}
