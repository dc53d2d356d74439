/**
 * Counts a node's waiting commands by reason. The reasons are public, and `docs/internals/waiting.md` explains them.
 */
import { memberOf } from '@torc/control/member';
import type { TorcNode } from '@torc/node/node';
import type { Connection } from './connection.ts';
import type { ConnectionState } from './connection/connection-state.ts';

/** The scheduler counts the command of a connection in `awaiting-work`, and a blocked client waits by choice. */
const REASON_BY_STATE = {
  'awaiting-ring': 'window',
  'awaiting-client': 'client',
  'awaiting-commit': 'commit',
  'awaiting-memory': 'memory',
  'awaiting-turn': 'turn',
  'awaiting-work': undefined,
  blocked: undefined,
  running: undefined,
  closing: undefined,
} as const satisfies Record<ConnectionState, string | undefined>;

/** A paused connection counts as one command, because its further commands have not been read. */
export function countWaitingCommands(node: TorcNode, connections: Iterable<Connection>): Record<string, number> {
  const { scheduler } = node;
  const member = memberOf(node);
  const routed = member && { ...member.router.countWaiting(), admission: member.transactions.countWaiting().admission };
  const counts = { ...scheduler.counts, window: 0, client: 0, commit: 0, ...routed };
  for (const { flow } of connections) {
    const reason = REASON_BY_STATE[flow.state];
    if (reason !== undefined) counts[reason] += 1;
  }
  return counts;
}
