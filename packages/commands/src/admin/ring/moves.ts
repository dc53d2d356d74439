/** TORC.MOVES and TORC.REPLICAS: the reports of `torc moves` and `torc replicas`. */
import { COMMAND_REQUIRES_RING_ERROR } from '../../errors.ts';
import type { AdminCommandRow } from '../admin-server.ts';

export const torcReplicaMovesCommand: AdminCommandRow = {
  name: 'torc.moves',
  flags: ['stale'],
  since: '0.1.0',
  summary: 'Returns current and recent membership changes with their logs, as JSON.',
  run: ({ reply, ringHost }) => reply.verbatim(JSON.stringify(ringHost?.ring.growth.list() ?? [])),
};

export const torcReplicasCommand: AdminCommandRow = {
  name: 'torc.replicas',
  flags: ['admin', 'stale'],
  since: '0.4.0',
  summary: 'Returns the replication factor and the failures that the ring survives, as JSON.',
  complexity: 'O(P) with P partitions',
  run({ reply, ringHost }): void {
    if (ringHost === undefined) reply.error(COMMAND_REQUIRES_RING_ERROR);
    else reply.verbatim(JSON.stringify(ringHost.ring.growth.replicationStatus()));
  },
};
