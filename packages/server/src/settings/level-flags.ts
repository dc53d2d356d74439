/** The flags that set a node's default consistency levels. */
import { type Level, LevelError, minReplicasFor } from '@torc/base/consistency-level';
import type { Levels } from '@torc/node/levels/default-levels';
import type { ReplicationFactor } from '@torc/ring/membership/initial-replicas';

export const NO_MAJORITY_POLICIES = ['refuse', 'serve'] as const;

export interface LevelFlags {
  /** The consistency levels used when the call, the connection and the database set none. */
  readonly readLevel?: Level;
  readonly writeLevel?: Level;
  /** Chooses the level, `quorum` or `sloppy`, that takes the place of an omitted one. */
  readonly withoutMajority?: (typeof NO_MAJORITY_POLICIES)[number];
}

/** Omits a level that no flag has chosen, because its default depends on the database. */
export function levelsOfFlags({ readLevel, writeLevel, withoutMajority }: LevelFlags): Partial<Levels> {
  const implied = withoutMajority && (withoutMajority === 'serve' ? 'sloppy' : 'quorum');
  const [read, write] = [readLevel ?? implied, writeLevel ?? implied];
  return { ...(read && { read }), ...(write && { write }) };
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
