/** Finds out at startup whether the record of uses (`multi-slot-usage-record.ts`) has a gap. */
import { DiskError } from '@torc/base/errors';
import { unshardedDatabases } from '@torc/cluster/topology/database-layout';
import type { Topology } from '@torc/cluster/topology/topology';
import { STATE_LAST_BOOT_THAT_RECORDED_DB_USE } from '@torc/storage/state-variable-ids';
import type { NodeParts } from '../node-parts.ts';

/**
 * Marks the unsharded databases as unknown if an earlier release has run on this directory, or if the record was
 * damaged. `topology` is undefined on a standalone node.
 */
export async function markUsageUnknownIfIncomplete(
  parts: Pick<NodeParts, 'buckets' | 'engine' | 'identity' | 'uses'>,
  topology: Topology | undefined,
): Promise<void> {
  const { buckets, engine, identity, uses } = parts;
  if (engine.state(STATE_LAST_BOOT_THAT_RECORDED_DB_USE) === identity.boot && !uses.document.wasDamaged) return;
  try {
    await uses.markUnrecorded(topology === undefined ? buckets.map(({ db }) => db) : unshardedDatabases(topology));
    engine.setState(STATE_LAST_BOOT_THAT_RECORDED_DB_USE, identity.boot);
  } catch (error) {
    // The marks are in memory, and the next start finds the gap again.
    if (!(error instanceof DiskError)) throw error;
  }
}
