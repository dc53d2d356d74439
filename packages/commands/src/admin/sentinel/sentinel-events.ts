/** Derives Sentinel's events from two successive snapshots of the ring. */
import type { NodeSnapshot, RingSnapshot } from './ring-snapshot.ts';

export const EVENT_CHANNELS = ['+switch-master', '+slave', '+sdown', '-sdown'] as const;

export interface SentinelEvent {
  readonly channel: (typeof EVENT_CHANNELS)[number];
  /** The previous master in `+switch-master`, and otherwise the node that the event is about. */
  readonly node: NodeSnapshot;
  readonly master: NodeSnapshot;
}

/**
 * Returns `undefined` if `after` must not be announced. It then has no master, or one that a minority has chosen, which
 * must not attract the clients of a healthy master.
 */
export function eventsBetween(before: RingSnapshot, after: RingSnapshot): SentinelEvent[] | undefined {
  const { master } = after;
  if (master === undefined || after.isMinorityChoice) return undefined;
  const previous = before.master ?? master;
  // The first master since this node's start is announced too, because subscribers may remember an earlier one.
  const isSwitch = before.master?.name !== master.name;
  const events: SentinelEvent[] = isSwitch ? [{ channel: '+switch-master', node: previous, master }] : [];
  const wasDown = new Map(before.nodes.map(({ name, isDown }) => [name, isDown]));
  // As in Sentinel, a node that changes its role becomes a new instance.
  if (isSwitch) for (const { name } of [previous, master]) wasDown.delete(name);
  for (const node of after.nodes) {
    if (node !== master && !wasDown.has(node.name)) events.push({ channel: '+slave', node, master });
    if (node.isDown === (wasDown.get(node.name) ?? false)) continue;
    events.push({ channel: node.isDown ? '+sdown' : '-sdown', node, master });
  }
  return events;
}
