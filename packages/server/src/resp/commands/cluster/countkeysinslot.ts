/** CLUSTER COUNTKEYSINSLOT slot. */
import { keysOfSlot, keysOfSlotThere } from './slot-keys.ts';
import type { Command } from '../../command.ts';

export const clusterCountkeysinslot: Command = {
  name: 'cluster|countkeysinslot',
  writes: false,
  arity: 3,
  flags: ['stale'],
  keys: [0, 0, 0],
  group: 'cluster',
  since: '3.0.0',
  summary: 'Answers how many keys a slot has.',
  complexity: 'O(1)',
  syntax: 'slot:integer',
  begin: (session) => keysOfSlot(session, Number.MAX_SAFE_INTEGER, 'ERR Invalid slot'),
  run(session): void {
    const { reply } = session;
    const found = session.brought as readonly Uint8Array[] | string;
    if (typeof found === 'string') return reply.error(found);
    reply.integer(found.length);
  },
  comesAfterAll: true,
  onRing: (session, ring) =>
    keysOfSlotThere(session, ring, Number.MAX_SAFE_INTEGER, 'ERR Invalid slot', ({ length }) => (reply) => {
      reply.integer(length);
    }),
};
