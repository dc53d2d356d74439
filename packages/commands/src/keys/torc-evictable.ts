/** TORC.EVICTABLE, with which the library learns whether the absence of a key proves anything. */
import { evicts } from '@torc/node/eviction/budget';
import type { CommandTableRow } from '../table/row.ts';

/** The key only routes the command: its leader is the node that would evict it. */
export const torcEvictable: CommandTableRow = {
  name: 'torc.evictable',
  isInternal: true,
  since: '0.7.0',
  summary: "Returns 1 if the key's database has a policy that evicts, and otherwise 0.",
  syntax: 'key',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  run({ db, node, reply }): void {
    const { settings } = node.evictor;
    reply.integer(Number(evicts(settings.cacheOf(db) ?? settings.maxmemory)));
  },
};
