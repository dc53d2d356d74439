/** Searches for a seed with which the detector of each planted bug reports it. */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { BugDetector } from './bug-detector.ts';
import { DETECTORS } from './detectors.ts';

export interface DetectionResult {
  readonly bug: PlantedBug;
  readonly detector: string;
  /** Number of runs up to and including the one that detected the bug; 0 if none did. */
  readonly runs: number;
  readonly seed: number;
  readonly verdict: string;
}

/** Maps each bug to a seed that has exposed it before. */
export type KnownSeedsByPlantedBug = Readonly<Partial<Record<PlantedBug, number>>>;

/**
 * Checks that the simulator detects each deliberately injected ("planted") bug. For each bug, its check is run with
 * successive seeds, until a run reports a violation or the budget of `maxRuns` runs is spent.
 *
 * If `known` has a seed that exposed the bug before, that seed is tried first, as one extra run. `onProgress` reports
 * progress: it is called before each run, with the number of bugs completed.
 */
export async function* detectPlantedBugs(
  bugs: readonly PlantedBug[],
  maxRuns: number,
  known: KnownSeedsByPlantedBug = {},
  onProgress: (done: number) => void = () => {},
): AsyncGenerator<DetectionResult> {
  const passedSeeds = new Map<BugDetector, Set<number>>();
  for (const [at, bug] of bugs.entries()) {
    const passed = passedSeeds.get(DETECTORS[bug]) ?? new Set();
    passedSeeds.set(DETECTORS[bug], passed);
    yield await detectPlantedBug(bug, maxRuns, known[bug], passed, (share) => onProgress(at + share));
  }
}

/** `passedSeeds` holds the seeds that the bug's detector has passed without any bug. Those runs are not repeated. */
async function detectPlantedBug(
  bug: PlantedBug,
  maxRuns: number,
  known: number | undefined,
  passedSeeds: Set<number>,
  onProgress: (share: number) => void,
): Promise<DetectionResult> {
  const detector = DETECTORS[bug];
  let runs = 0;
  for (const seed of seedsToTry(known, maxRuns / detector.cost)) {
    onProgress((runs * detector.cost) / (maxRuns + detector.cost));
    runs += 1;
    const [verdict] = await detector.run(seed, [bug]);
    if (verdict === undefined) continue;
    const [without] = passedSeeds.has(seed) ? [] : await detector.run(seed, []);
    if (without !== undefined)
      return {
        bug,
        detector: detector.name,
        runs: 0,
        seed,
        verdict: `also fails without the bug, seed ${seed}: ${without}`,
      };
    passedSeeds.add(seed);
    return { bug, detector: detector.name, runs, seed, verdict };
  }
  return { bug, detector: detector.name, runs: 0, seed: -1, verdict: `not detected in ${maxRuns} runs` };
}

function* seedsToTry(known: number | undefined, maxRuns: number): Generator<number> {
  if (known !== undefined) yield known;
  for (let seed = 0; seed < maxRuns; seed += 1) if (seed !== known) yield seed;
}
