/** Sums up the nodes' waiting commands. */
import { AskError } from '../net/ask-server.ts';
import type { NodeStatus } from '../status.ts';

/** The result has only the reasons for which a command waits, the most frequent first. */
export function waitingSummaryOf(answers: Iterable<NodeStatus | AskError>): Record<string, number> {
  const totals = new Map<string, number>();
  for (const answer of answers) {
    if (answer instanceof AskError) continue;
    for (const [reason, count] of Object.entries(answer.waiting)) totals.set(reason, (totals.get(reason) ?? 0) + count);
  }
  return Object.fromEntries([...totals].sort(([, a], [, b]) => b - a));
}
