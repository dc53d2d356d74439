/** The detectors of the planted bugs of the change feed, and of the recovery points that rest on it. */
import type { PlantedBug } from '@torc/base/ports/probe';
import { ClusterRun } from '../cluster/cluster-run.ts';
import { runFeedCrashes } from '../runs/feed-crash-run.ts';
import { type FeedScenarioName, runFeedScenario } from '../workloads/feed-scenarios.ts';
import type { BugDetector } from './bug-detector.ts';

const copyingRun: BugDetector = {
  name: 'ring run: a reader of the feed keeps a copy',
  cost: 10,
  run: async (seed, planted) => {
    const plan = {
      seed,
      operations: 400,
      pace: 'dense',
      dcs: 1,
      changes: 0,
      faults: 4,
      hasCollections: false,
    } as const;
    return (await new ClusterRun({ ...plan, hasFeeds: true, takesDisks: false, hasEpisodes: false, planted }).run())
      .violations;
  },
};

const followedRun: BugDetector = {
  name: 'ring run: each recovery point equals its snapshot',
  cost: 10,
  run: async (seed, planted) => {
    const plan = {
      seed,
      operations: 300,
      pace: 'dense',
      dcs: 1,
      changes: 0,
      faults: 0,
      hasCollections: false,
    } as const;
    const options = { ...plan, hasTransactions: true, hasPoints: true, takesDisks: false, hasEpisodes: false, planted };
    return (await new ClusterRun(options).run()).violations;
  },
};

export const FEED_DETECTORS: Readonly<Record<Extract<PlantedBug, `${'feed' | 'point'}-${string}`>, BugDetector>> = {
  'feed-read-before-commit': scenario('a leader is cut off'),
  'feed-names-in-later-entry': scenario('a leader dies after its reply'),
  'feed-batch-cut-before-names': { name: 'standalone: a crash loses no name', cost: 10, run: runFeedCrashes },
  'feed-skips-idle-logs': scenario('the layout changes twice'),
  'feed-heads-only-for-partitions': scenario('the layout changes twice'),
  'feed-ignores-head-ids': scenario('the feed is restarted'),
  'feed-trims-cursor-entry': scenario('a reader is idle'),
  'feed-deposed-leader-resyncs': scenario('a deposed leader lacks the cursor'),
  'feed-omits-hints': scenario('a hint and a flush'),
  'feed-omits-flush': scenario('a hint and a flush'),
  'feed-reread-from-copy': copyingRun,
  'feed-cursor-after-listing': copyingRun,
  'feed-cursor-saved-early': copyingRun,
  'feed-loses-wake-up': copyingRun,
  'point-names-before-snapshot': followedRun,
  'point-cursor-after-snapshot': followedRun,
};

function scenario(name: FeedScenarioName): BugDetector {
  return { name: `change feed: ${name}`, cost: 20, run: (seed, planted) => runFeedScenario(name, seed, planted) };
}
