/** Checks `--read-level` and `--write-level` against the number of replicas. */
import { type Level, LevelError, minReplicasFor } from '@torc/base/consistency-level';
import type { ReplicationFactor } from '@torc/ring/membership/initial-replicas';

export interface LevelFlags {
  /** The consistency levels used when the call, the connection and the database set none. Default: `quorum`. */
  readonly readLevel?: Level;
  readonly writeLevel?: Level;
}

/**
 * Throws a `LevelError` if a level needs more replicas than the ring's N. A ring that merely lacks hosts passes, so
 * that its nodes can start. A standalone node has no `factor`.
 */
export function requireAchievableLevels(levels: LevelFlags, factor: ReplicationFactor | undefined): void {
  const count = factor?.replicaCount ?? 1;
  for (const [flag, level] of Object.entries({
    '--read-level': levels.readLevel,
    '--write-level': levels.writeLevel,
  })) {
    if (level === undefined || minReplicasFor(level) <= count) continue;
    const need = `${flag} ${level} needs ${minReplicasFor(level)} replicas`;
    if (factor === undefined) throw new LevelError(`${need}, but a standalone node has 1: choose a lower level`);
    // The node may already be a member, so it must keep its data directory.
    throw new LevelError(
      `${need}, but the ring has ${count} (see --replicas): start with a lower level and the same data directory`,
    );
  }
}
