/** Logs membership changes and added or removed members, from the statistics that `NodeStateLogger` polls. */
import type { MembershipChangeStatus } from '@torc/ring/membership/change-results';
import type { NodeLog, RingStatsLogger } from './node-log.ts';

export function membershipChangeLogger(log: Pick<NodeLog, 'emit'>): RingStatsLogger {
  /**
   * The state of each membership change at the last poll, by change id. `undefined` before the first poll. The first
   * poll logs nothing, because the changes that it finds began before this process started.
   */
  let states: ReadonlyMap<number, MembershipChangeStatus['state']> | undefined;
  /** The member names at the last poll, by numeric node id. */
  let lastNames: ReadonlyMap<number, string> | undefined;
  const pollChange = ({ id, kind, node, state, replicas, bytes, beganMs, endedMs }: MembershipChangeStatus): void => {
    const before = states === undefined ? state : states.get(id);
    if (before === undefined) log.emit('change-began', { id, kind, member: node ?? undefined, replicas, bytes });
    if (state === (before ?? 'running')) return;
    if (endedMs === null) log.emit('change-steered', { id, state });
    else log.emit('change-ended', { id, state, tookMs: endedMs - beganMs });
  };
  return ({ changes, members }) => {
    const names = new Map(members.map(({ actor, node }) => [actor, node]));
    const before = lastNames ?? names;
    for (const [actor, member] of names) if (!before.has(actor)) log.emit('member-added', { member });
    for (const change of changes) pollChange(change);
    for (const [actor, member] of before) if (!names.has(actor)) log.emit('member-removed', { member });
    lastNames = names;
    states = new Map(changes.map(({ id, state }) => [id, state]));
  };
}
