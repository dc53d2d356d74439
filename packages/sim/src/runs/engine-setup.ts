/**
 * Builds the dependencies (`ports`) and the options of a simulated storage engine. The size limits are tiny, so that
 * even a short simulation flushes and compacts many times.
 */
import type { Disk } from '@torc/base/ports/disk';
import type { Job } from '@torc/base/ports/executor';
import type { EnginePorts } from '@torc/storage/engine-parts';
import { createStorageJobs } from '@torc/storage/jobs';
import type { EngineOptions } from '@torc/storage/options';
import type { SimClock } from '../clock.ts';
import { SimCompressor } from '../compressor.ts';
import type { SimDisk } from '../disk/disk.ts';
import { type CurrentBackgroundJob, JobTrackingDisk } from '../disk/job-disk.ts';
import { SimExecutor } from '../executor.ts';
import type { SimCoverageAndFaultProbe } from '../probe.ts';
import type { SimRandom } from '../random.ts';

const KIB = 1024;

/**
 * Picks random engine options, because different settings expose different bugs. The memory budget is often barely
 * enough for two memtables, so that the caches get almost none and evict constantly.
 */
export function randomEngineOptions(random: SimRandom): EngineOptions {
  return {
    segmentBytes: 4 * KIB,
    aheadBytes: 1 * KIB,
    largeBatchBytes: random.fork('large batches').pick([KIB / 2, 8192 * KIB]),
    syncEveryMs: 0,
    reserveBytes: 2 * KIB,
    memoryBytes: random.pick([8, 32, 256]) * KIB,
    memtableBytes: random.pick([2, 4, 8]) * KIB,
    logBytes: random.pick([6, 12]) * KIB,
    blockBytes: 256,
    filterBitsPerKey: random.pick([10, 10, 4, 0]),
    codec: random.pick([0, 1] as const),
    bottomCodec: random.pick([0, 1] as const),
    tableBytes: random.pick([1, 2, 8]) * KIB,
    tierRuns: random.pick([2, 3]),
    upperShare: random.pick([0, 0.25, 0.5, 2]),
    compactionBytesPerSecond: random.pick([0, 1024 * KIB]),
    compactionThreads: random.fork('compaction threads').pick([0, 3]),
    scrubBytesPerSecond: random.pick([0, 16 * KIB]),
    salvage: false,
  };
}

export interface EngineEnvironment {
  readonly clock: SimClock;
  readonly disk: SimDisk;
  readonly probe: SimCoverageAndFaultProbe;
  readonly random: SimRandom;
  /**
   * An object shared with the caller. While a background job makes a disk call, the simulator stores that job's name in
   * it.
   */
  readonly atWork?: CurrentBackgroundJob;
}

/**
 * Builds ports whose executor runs the engine's jobs on the same disk and clock, so that crashes can occur inside jobs
 * too.
 */
export function createEnginePorts({
  clock,
  disk,
  probe,
  random,
  atWork = { job: undefined },
}: EngineEnvironment): EnginePorts {
  const compressor = new SimCompressor();
  const jobsOn = (used: Disk): Readonly<Record<string, Job>> =>
    createStorageJobs({ disk: used, compressor, clock, probe });
  const jobs: Record<string, Job> = {};
  for (const kind of Object.keys(jobsOn(disk)))
    jobs[kind] = jobsOn(new JobTrackingDisk(disk, kind, atWork))[kind] as Job;
  const drawn = random.fork('executor');
  const takesMs: readonly [number, number] = drawn.chance(0.2) ? [1, 60] : [0.1, 5];
  const executor = new SimExecutor({ clock, random: drawn, jobs, takesMs });
  return { clock, disk, probe, random, compressor, executor };
}
