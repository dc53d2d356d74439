/**
 * Logs when the replicas of a member that is down move to other nodes (spares), and when they move back. The events are
 * derived from the statistics that `NodeStateLogger` polls.
 */
import type { NodeLog, RingStatsLogger } from './node-log.ts';
import { DebouncedCondition } from './debounced-condition.ts';

export function replicaMoveLogger(log: Pick<NodeLog, 'emit'>): RingStatsLogger {
  /** For each member, by name: tracks the period during which other nodes have taken over its replicas. */
  const conditions = new Map<string, DebouncedCondition>();
  return ({ changes, members, moves }, nowMs) => {
    // Find the membership changes in progress. Replica moves that they cause are not logged here, because membership
    // changes have their own log events.
    const open = changes.filter(({ endedMs }) => endedMs === null);
    // Find the nodes that are being added to the ring. Such a node is unreachable at first, and this initial state must
    // not be logged as an outage.
    const arriving = open.map(({ kind, node, replacement }) => (kind === 'add' ? node : replacement));
    for (const { node: member, isUp } of members) {
      const condition = conditions.getOrInsertComputed(member, () => new DebouncedCondition());
      if (open.length > 0 && (isUp || arriving.includes(member)) && !condition.isActive) continue;
      const displaced = condition.update(Object.hasOwn(moves.displaced, member), nowMs);
      if (displaced === 'began') log.emit('replicas-displaced', { member });
      else if (displaced !== undefined) log.emit('replicas-returned', { member, displacedMs: displaced });
    }
  };
}
