/**
 * TORC.AUTOSCALE: the server side of `torc autoscale`. It is read-only; no command changes a policy or runs a provider.
 */
import type { AutoscaleStatus } from '@torc/control/autoscale/autoscaler';
import { SYNTAX_ERROR } from '../../args.ts';
import { COMMAND_REQUIRES_RING_ERROR } from '../../errors.ts';
import { renderError } from '../../render.ts';
import type { AdminCommandRow } from '../admin-server.ts';

export const torcAutoscale: AdminCommandRow = {
  name: 'torc.autoscale',
  flags: ['admin', 'stale', 'no_multi'],
  since: '0.1.0',
  summary:
    "Returns the autoscaler's status and recent decisions as JSON. With the LOOK argument, returns the current load measurements of the ring instead.",
  complexity: 'O(M) with M members',
  syntax: '[LOOK]',
  run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
  async onRing(call, { scaled }, { autoscaler }) {
    const { count } = call.args;
    if (count === 2 && !call.isWord(1, 'look')) return renderError(SYNTAX_ERROR);
    const status: AutoscaleStatus = {
      node: scaled.self,
      runner: scaled.activeAutoscaler ?? null,
      own: autoscaler?.status ?? null,
    };
    const text = JSON.stringify(count === 1 ? status : (await scaled.observe()).observation);
    return (reply) => reply.verbatim(text);
  },
};
