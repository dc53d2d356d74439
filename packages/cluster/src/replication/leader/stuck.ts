/** A leader whose majority does not answer first holds new commands, and then steps down. */
import { isCommitted } from './commits.ts';
import type { Context } from '../protocol-context.ts';
import type { Led } from './leader-state.ts';

/** Notes in `led` whether it holds commands, and answers whether it has to step down. */
export function reviewWait(led: Led, { nowMs, options, patience }: Context, stalledMs: number): 'leads' | 'stuck' {
  if (nowMs > led.handOverEndMs) led.successor = undefined;
  // Patience covers a short stall. After a long one the wait begins anew, or the next review would count the stall.
  if (stalledMs > options.stuckMs) led.waitingSinceMs = nowMs;
  // Not every host asks for a notice: a write that is not committed waits, too.
  const isWaiting = led.waits.length > 0 || (led.serves && !isCommitted(led, led.touched));
  const waitedMs = isWaiting ? nowMs - Math.max(led.waitingSinceMs, led.group?.advancedMs ?? 0) : 0;
  if (led.successor === undefined) led.isHolding = waitedMs > options.leaseMs + patience.extraMs;
  const stuckMs = options.stuckMs + patience.extraMs + stalledMs;
  return waitedMs > stuckMs || (!led.serves && nowMs - led.progressMs > stuckMs) ? 'stuck' : 'leads';
}
