/** Checks `--read-level` and `--write-level` against the number of replicas. */
import { type Level, LevelError, minReplicasFor } from '@torc/base/consistency-level';
import { replicationFactorOf } from '@torc/node/membership/initial-replicas';
import type { Topology } from '@torc/node/ring-api';

export interface LevelFlags {
  /** The consistency levels used when the call, the connection and the database set none. Default: `quorum`. */
  readonly readLevel?: Level;
  readonly writeLevel?: Level;
}

/**
 * Throws a `LevelError` if a level needs more replicas than the ring's N. A ring that merely lacks hosts passes, so
 * that its nodes can start. A standalone node has no `topology`.
 */
export function requireAchievableLevels({ readLevel, writeLevel }: LevelFlags, topology: Topology | undefined): void {
  const count = topology === undefined ? 1 : replicationFactorOf(topology).replicaCount;
  for (const [flag, level] of Object.entries({ '--read-level': readLevel, '--write-level': writeLevel })) {
    if (level === undefined || minReplicasFor(level) <= count) continue;
    const need = `${flag} ${level} needs ${minReplicasFor(level)} replicas`;
    if (topology === undefined) throw new LevelError(`${need}, but a standalone node has 1: choose a lower level`);
    // A joining node learns N only when it is admitted, and the ring then waits for it.
    throw new LevelError(
      `${need}, but the ring has ${count}: this node is already a member, so start it again with the same data directory and a lower level`,
    );
  }
}
