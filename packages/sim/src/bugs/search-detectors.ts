/** The detectors of the planted bugs of search indexes. */
import { ClusterRun } from '../cluster/cluster-run.ts';
import { runSearchCrashes } from '../runs/search-crash-run.ts';
import { runSearchScenario, type SearchScenarioName } from '../workloads/search-scenarios.ts';
import type { BugDetector } from './bug-detector.ts';

type SearchBug =
  | 'terms-miss-overwrite'
  | 'search-misses-own-write'
  | 'build-writes-stale-row'
  | 'row-outlives-field'
  | 'rows-overflow-append';

const searchingRun: BugDetector = {
  name: 'ring run: searches keep their promises',
  cost: 20,
  run: async (seed, planted) => {
    const plan = {
      seed,
      operations: 1200,
      pace: 'dense',
      dcs: 1,
      changes: 0,
      faults: 2,
      hasCollections: false,
    } as const;
    const run = new ClusterRun({ ...plan, hasSearch: true, takesDisks: false, hasEpisodes: false, planted });
    return (await run.run()).violations;
  },
};

export const SEARCH_DETECTORS: Readonly<Record<SearchBug, BugDetector>> = {
  'terms-miss-overwrite': searchingRun,
  'search-misses-own-write': { name: 'standalone: a search finds what is stored', cost: 10, run: runSearchCrashes },
  'build-writes-stale-row': scenario('documents change during a build'),
  'row-outlives-field': scenario('a field expires'),
  'rows-overflow-append': scenario('a write fills its append'),
};

function scenario(name: SearchScenarioName): BugDetector {
  return { name: `search: ${name}`, cost: 50, run: (seed, planted) => runSearchScenario(name, seed, planted) };
}
