/** TORC.TOPOLOGY and TORC.VOTERS: the server side of `torc topology`. */
import { COMMAND_REQUIRES_RING_ERROR } from '../../errors.ts';
import { renderError } from '../../render.ts';
import type { AdminCommandRow } from '../admin-server.ts';

/** Maximum length of an argument. It is long enough for the names of all members of the largest possible ring. */
const MAX_CHARS = 300_000;

export const torcTopology: AdminCommandRow = {
  name: 'torc.topology',
  flags: ['stale', 'no_multi'],
  since: '0.1.0',
  summary: 'Returns the epoch of the topology, its voters and its recent changes, as JSON.',
  complexity: 'O(1)',
  run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
  onRing: (_, ring) => Promise.resolve((reply) => reply.verbatim(JSON.stringify(ring.topology.history()))),
};

export const torcVoters: AdminCommandRow = {
  name: 'torc.voters',
  isInternal: true,
  flags: ['admin', 'stale', 'no_multi'],
  since: '0.1.0',
  summary:
    'Used by torc topology recover. Without arguments, reports as JSON which of the members that vote on topology changes respond. Given the exact list of unreachable members, appoints new voters.',
  complexity: 'O(M) with M members',
  syntax: '[members]',
  run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
  async onRing(call, ring) {
    if (call.args.count === 2) {
      const isDone = await ring.topology.recover(call.text(1, MAX_CHARS).split(','));
      return (reply) => reply.integer(Number(isDone));
    }
    const report = await ring.topology.voters();
    if (report === undefined)
      return renderError('TRYAGAIN the topology keeps changing while it is being read: try again');
    return (reply) => reply.verbatim(JSON.stringify(report));
  },
};
