/** The hints that a member holds, grouped by the leader that they are waiting for. The field names are public. */
import type { RingMember } from '../member.ts';

export interface WaitingHints {
  /** The leader's name, or null if no leader is reachable. */
  readonly leader: string | null;
  readonly partitions: number;
  readonly hints: number;
  /** Total size of the hints' keys and records. */
  readonly bytes: number;
  readonly oldestMs: number;
}

export function waitingHints({
  leaders,
  ring,
  router,
}: Pick<RingMember, 'leaders' | 'ring' | 'router'>): WaitingHints[] {
  const byLeader = Map.groupBy(leaders.hints.held, ({ partition }) => {
    const leader = router.routes.to(partition);
    return leader === undefined ? null : (ring.member(leader)?.id ?? null);
  });
  return [...byLeader].map(([leader, held]) => ({
    leader,
    partitions: held.length,
    hints: held.reduce((sum, { count }) => sum + count, 0),
    bytes: held.reduce((sum, { bytes }) => sum + bytes, 0),
    oldestMs: Math.round(held.reduce((max, { oldestMs }) => Math.max(max, oldestMs), 0)),
  }));
}
