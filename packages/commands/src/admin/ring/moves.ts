/** TORC.MOVES: the server side of `torc moves`. */
import type { AdminCommandRow } from '../admin-server.ts';

export const torcReplicaMovesCommand: AdminCommandRow = {
  name: 'torc.moves',
  flags: ['stale'],
  since: '0.1.0',
  summary: 'Returns current and recent membership changes with their logs, as JSON.',
  run: ({ reply, ringHost }) => reply.verbatim(JSON.stringify(ringHost?.ring.growth.list() ?? [])),
};
