/** TORC.STATUS: this node, and the ring as it sees it, as JSON. */
import type { Command } from '../../command.ts';
import { statusOf } from '../../info/status.ts';

export const torcStatus: Command = {
  name: 'torc.status',
  writes: false,
  arity: 1,
  flags: ['stale'],
  keys: [0, 0, 0],
  group: 'server',
  since: '0.1.0',
  summary: 'Answers figures of this node and, on a ring, members, seats and exchanges as it sees them; as JSON.',
  complexity: 'O(M) with M members',
  syntax: '',
  run({ reply, node, info, host }): void {
    reply.verbatim(JSON.stringify(statusOf(node, info, host)));
  },
};
