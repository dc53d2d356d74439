/** Has running members flush and compact everything, so that they forget every tombstone that they may. */
import { DamageError, DiskError } from '@torc/base/errors';
import type { ClusterWorld } from './cluster-world.ts';

export async function compactAll(world: ClusterWorld): Promise<void> {
  for (const { member, disk } of world.members) {
    if (member === undefined) continue;
    const compacted = disk.alive(member.node.flush().then(() => member.node.engine.compact()));
    await world.settle(
      compacted.catch((error: unknown) => {
        // The member has noted the damage, and is rebuilt.
        if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      }),
    );
  }
}
