/** WAIT numreplicas timeout: how many other replicas hold the last write of this connection. */
import { NOT_AN_INTEGER } from '../../command.ts';
import type { Session } from '../../session.ts';
import type { Row } from '../../table/row.ts';

export const wait: Row = {
  name: 'wait',
  flags: ['noscript'],
  group: 'generic',
  categories: ['connection'],
  tips: ['request_policy:all_shards', 'response_policy:agg_min'],
  since: '3.0.0',
  summary: 'Returns how many followers are known to hold the last write of this connection.',
  syntax: 'numreplicas:integer timeout:integer',
  comesAfterAll: true,
  /** A write on a ring is answered when its level is met: nothing is left to wait for. Alone there is nobody to wait for. */
  run(session): void {
    const { reply } = session;
    const timeoutMs = session.int64(2);
    if (session.int64(1) === undefined) return reply.error(NOT_AN_INTEGER);
    if (timeoutMs === undefined) return reply.error('ERR timeout is not an integer or out of range');
    if (timeoutMs < 0) return reply.error('ERR timeout is negative');
    if (session.host === undefined) session.waitForAll();
    reply.integer(Math.max(0, acknowledgedBy(session) - 1));
  },
};

function acknowledgedBy({ host, lastReplicas, lastLedDb }: Session): number {
  if (lastLedDb === undefined) return lastReplicas;
  // A partition whose replica moves counts one more for a moment.
  const counts = host?.ring.slots(lastLedDb).map(({ replicas }) => replicas.length) ?? [];
  const copies = counts.length === 0 ? 0 : Math.min(...counts);
  return Math.floor(copies / 2) + 1;
}
