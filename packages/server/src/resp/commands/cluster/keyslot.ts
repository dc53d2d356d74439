/** CLUSTER KEYSLOT key. */
import { positionOf, slotOf } from '@torc/base/position';
import type { Command } from '../../command.ts';

export const clusterKeyslot: Command = {
  name: 'cluster|keyslot',
  writes: false,
  arity: 3,
  flags: ['stale'],
  keys: [0, 0, 0],
  group: 'cluster',
  since: '3.0.0',
  summary: 'Answers the slot of a key.',
  complexity: 'O(N)',
  syntax: 'key',
  run(session): void {
    const { args, reply } = session;
    reply.integer(slotOf(positionOf(args.bytes, args.starts[2] as number, args.ends[2] as number)));
  },
};
