/**
 * TORC.VERIFY and TORC.REPAIR: the server side of `torc verify` and `torc repair`. They run on a partition's leader.
 */
import type { RingApi } from '@torc/control/ring-api';
import { COMMAND_REQUIRES_RING_ERROR } from '../../errors.ts';
import { renderError, type ReplyRenderer } from '../../render.ts';
import type { AdminCall, AdminCommandRow } from '../admin-server.ts';

/**
 * Maximum length of an argument. It is long enough for the name of any placement class (a group of databases with the
 * same replication settings).
 */
const MAX_CHARS = 100;

export const torcVerify: AdminCommandRow = {
  name: 'torc.verify',
  flags: ['admin', 'no_multi'],
  since: '0.1.0',
  summary:
    "Compares this node's replica of a partition that it leads with the followers' replicas, and returns the differences as JSON.",
  complexity: 'O(N) with N keys in the partition',
  syntax: 'class partition',
  run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
  onRing: (call, ring) => compare(call, ring, 'verify'),
};

export const torcRepair: AdminCommandRow = {
  ...torcVerify,
  name: 'torc.repair',
  summary:
    'Like TORC.VERIFY, but also repairs the differences. Without arguments, starts repairing all partitions that this node leads.',
  syntax: '[class partition]',
  onRing(call, ring) {
    if (call.args.count > 1) return compare(call, ring, 'repair');
    const due = ring.repairAll();
    return Promise.resolve((reply) => reply.integer(due));
  },
};

async function compare(call: AdminCall, ring: RingApi, aim: 'verify' | 'repair'): Promise<ReplyRenderer> {
  const index = call.args.count === 3 ? call.text(2, MAX_CHARS) : '';
  if (!/^\d{1,5}$/.test(index)) return renderError('ERR syntax error');
  const report = await ring.compare(call.text(1, MAX_CHARS), Number(index), aim);
  if (report === undefined) return renderError('ERR no such partition: torc ring lists classes and partitions');
  return (reply) => reply.verbatim(JSON.stringify(report));
}
