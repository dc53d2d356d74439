/** Clock problems: skew between members, and a system clock that was set back. */
import { clockSkewLowerBoundMs, CLOCK_SKEW_WARNING_MS } from '@torc/base/clock-offset';
import { AskError } from '../net/ask-server.ts';
import type { NodeStatus } from '../status.ts';
import type { NodeStatusWithClockOffset } from './cluster-view.ts';

const MORE = 'docs/operating/runbook.md, Clocks';

/** Compares a member's clock with that of `first`, the node that the command connected to. */
export function clockSkewProblem(
  node: string,
  { clock }: NodeStatusWithClockOffset,
  first: string,
  answer: NodeStatusWithClockOffset | AskError | undefined,
): readonly string[] {
  if (clock === undefined || answer === undefined || answer instanceof AskError || answer.clock === undefined)
    return [];
  const aheadMs = clockSkewLowerBoundMs(clock, answer.clock);
  if (Math.abs(aheadMs) < CLOCK_SKEW_WARNING_MS) return [];
  const side = aheadMs > 0 ? 'ahead of' : 'behind';
  const seconds = (Math.abs(aheadMs) / 1000).toFixed(1);
  return [
    `the clock of ${node} is ${seconds} s ${side} that of ${first}, which affects when keys expire: synchronize the clocks (${MORE})`,
  ];
}

export function clockSetBackProblem(node: string, { clockAheadMs = 0 }: NodeStatus): readonly string[] {
  if (clockAheadMs < CLOCK_SKEW_WARNING_MS) return [];
  const seconds = (clockAheadMs / 1000).toFixed(1);
  return [`${node} expires keys ${seconds} s ahead of its system clock, because that clock was set back (${MORE})`];
}
