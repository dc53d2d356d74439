/** TORC.VERIFY and TORC.REPAIR: a leader's side of `torc verify` and `torc repair`. */
import type { RingApi } from '@torc/node/admin/ring-api';
import { answerError } from '@torc/commands/render';
import type { Render } from '../../resp/ring/parked-replies.ts';
import { ringOnly } from '@torc/commands/ring-only';
import type { Session } from '@torc/commands/session';
import type { Row } from '@torc/commands/table/row';

/** More than the name of a class has. */
const MOST_CHARS = 100;

export const torcVerify: Row = {
  name: 'torc.verify',
  flags: ['admin', 'no_multi'],
  since: '0.1.0',
  summary: 'Compares a partition that this node leads with its followers, and returns the differences as JSON.',
  complexity: 'O(N) with N keys in the partition',
  syntax: 'class partition',
  run: ringOnly,
  onRing: (session, ring) => compare(session, ring, 'verify'),
};

export const torcRepair: Row = {
  name: 'torc.repair',
  flags: ['admin', 'no_multi'],
  since: '0.1.0',
  summary:
    'As TORC.VERIFY, and mends what differs. Without arguments: begins that for all partitions that this node leads.',
  complexity: 'O(N) with N keys in the partition',
  syntax: '[class partition]',
  run: ringOnly,
  onRing(session, ring) {
    if (session.args.count > 1) return compare(session, ring, 'repair');
    const due = ring.repairAll();
    return Promise.resolve((reply) => reply.integer(due));
  },
};

async function compare(session: Session, ring: RingApi, aim: 'verify' | 'repair'): Promise<Render> {
  const index = session.args.count === 3 ? session.text(2, MOST_CHARS) : '';
  if (!/^\d{1,5}$/.test(index)) return answerError('ERR syntax error');
  const report = await ring.compare(session.text(1, MOST_CHARS), Number(index), aim);
  if (report === undefined) return answerError('ERR no such partition: torc ring lists classes and partitions');
  return (reply) => reply.verbatim(JSON.stringify(report));
}
