/** CLUSTER GETKEYSINSLOT slot count. */
import { keysOfSlot, keysOfSlotThere } from './slot-keys.ts';
import type { Command } from '../../command.ts';

export const clusterGetkeysinslot: Command = {
  name: 'cluster|getkeysinslot',
  writes: false,
  arity: 4,
  flags: ['stale'],
  keys: [0, 0, 0],
  group: 'cluster',
  tips: ['nondeterministic_output'],
  since: '3.0.0',
  summary: 'Answers keys of a slot.',
  complexity: 'O(log(N))',
  syntax: 'slot:integer count:integer',
  begin: (session) => keysOfSlot(session, session.int64(3), 'ERR Invalid slot or number of keys'),
  run(session): void {
    const { reply } = session;
    const found = session.brought as readonly Uint8Array[] | string;
    if (typeof found === 'string') return reply.error(found);
    reply.array(found.length);
    for (const key of found) reply.bulk(key, 0, key.length);
  },
  comesAfterAll: true,
  onRing: (session, ring) =>
    keysOfSlotThere(session, ring, session.int64(3), 'ERR Invalid slot or number of keys', (keys) => (reply) => {
      reply.array(keys.length);
      for (const key of keys) reply.bulk(key, 0, key.length);
    }),
};
