/** TORC.DC and TORC.QUIESCE: the server side of `torc dc` and `torc quiesce`. */
import { DC_EVACUATE_FENCE_FAILBACK_ACTIONS } from '@torc/control/moves/dc-api';
import { MAX_QUIESCE_MS } from '@torc/control/balancing/quiesce-api';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../../args.ts';
import { COMMAND_REQUIRES_RING_ERROR } from '../../errors.ts';
import { renderError } from '../../render.ts';
import type { AdminContainerCommand, AdminCommandRow, AdminSubcommand } from '../admin-server.ts';
import { withDurationEstimate } from './duration-estimate.ts';
import { jsonOrErrorReply } from './json-reply.ts';

/** Maximum length of an argument. It is long enough for any node or data centre name. */
const MAX_CHARS = 300;

export const torcDataCentreCommand: AdminContainerCommand = {
  name: 'torc.dc',
  since: '0.1.0',
  helpSince: '0.1.0',
  summary: 'Takes data centres out of service and restores them; used by torc dc.',
  shared: { flags: ['admin', 'stale', 'no_multi'], complexity: 'O(P) with P partitions' },
  subcommands: {
    list: {
      summary: 'Returns the data centres with their states, as JSON.',
      run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
      onRing: (_, ring) => Promise.resolve(jsonOrErrorReply(ring.dcs.list())),
    },
    plan: actionSubcommand('plan', 'Returns the effects of a data centre operation as JSON, without applying it.'),
    apply: actionSubcommand(
      'apply',
      'Takes a data centre out of service (evacuate or fence) or restores it, and returns the change as JSON.',
    ),
  },
};

export const torcQuiesceMemberCommand: AdminCommandRow = {
  name: 'torc.quiesce',
  flags: ['admin', 'stale', 'no_multi'],
  since: '0.1.0',
  summary:
    'Stops a member from leading partitions for the given time (0 cancels), and returns as JSON whether the member can be stopped safely.',
  complexity: 'O(P) with P partitions',
  syntax: 'node [milliseconds:integer]',
  run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
  async onRing(call, ring) {
    const node = call.text(1, MAX_CHARS);
    if (call.args.count === 2) return jsonOrErrorReply(await ring.quiesce.status(node));
    const forMs = call.integer(2) ?? -1;
    if (forMs < 0 || forMs > MAX_QUIESCE_MS) return renderError(NOT_AN_INTEGER);
    return jsonOrErrorReply(await ring.quiesce.set(node, forMs));
  },
};

function actionSubcommand(verb: 'plan' | 'apply', summary: string): AdminSubcommand {
  return {
    summary,
    syntax: '<EVACUATE | FENCE | FAILBACK> dc [ACCEPTLOSS]',
    run: ({ reply }) => reply.error(COMMAND_REQUIRES_RING_ERROR),
    async onRing(call, ring) {
      const { count } = call.args;
      const action = DC_EVACUATE_FENCE_FAILBACK_ACTIONS.find((word) => call.isWord(2, word));
      const acceptsLoss = count === 5 && action === 'fence' && call.isWord(4, 'acceptloss');
      if (action === undefined || (count > 4 && !acceptsLoss)) return renderError(SYNTAX_ERROR);
      const request = { action, dc: call.text(3, MAX_CHARS) };
      if (verb === 'apply') return jsonOrErrorReply(await ring.dcs.apply(request, acceptsLoss));
      const plan = await ring.dcs.plan(request);
      return jsonOrErrorReply('refused' in plan ? plan : withDurationEstimate(plan, ring.growth.list()));
    },
  };
}
