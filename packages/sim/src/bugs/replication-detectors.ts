/** The detectors that run the replication protocol without the rest of a ring. */
import { runReplicationOnStorageEngines } from '../replication/engine-replication-run.ts';
import { ReplicationRun } from '../replication/replication-run.ts';
import { type ReplicationRunOptions, clusterShapeForSeed } from '../replication/run-options.ts';
import type { BugDetector } from './bug-detector.ts';

/**
 * Runs the replication protocol over a small in-memory store. Checks linearizability, and that replicas end up equal.
 */
export const leaderRun: BugDetector = leaderRunOf({});

export function leaderRunOf(ring: Partial<ReplicationRunOptions>): BugDetector {
  return {
    name: 'leader run: linearizable',
    cost: 0.1,
    run(seed, planted) {
      const options = { seed, ...clusterShapeForSeed(seed), ...ring, planted };
      return Promise.resolve(new ReplicationRun(options).run().violations);
    },
  };
}

/**
 * Wraps a check so that it reports only linearizability violations. Used for deliberately injected bugs that also
 * disrupt elections as a side effect.
 */
export function staleOnly(detector: BugDetector): BugDetector {
  return {
    ...detector,
    run: async (seed, planted) =>
      (await detector.run(seed, planted)).filter((what) => what.includes('not linearizable')),
  };
}

/**
 * A replication simulation whose initial data was written in the leaderless format of earlier releases. The run is
 * short, because the initial data is soon overwritten.
 */
export const oldRun: BugDetector = leaderRunOf({ isOld: true, steps: 400 });

/** The replication simulation, run on real storage engines. */
export const engineLeaderRun: BugDetector = {
  name: 'leader run on engines: linearizable',
  cost: 1,
  async run(seed, planted) {
    const { violations } = await runReplicationOnStorageEngines({ seed, planted });
    return violations;
  },
};
