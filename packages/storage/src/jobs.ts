/** The engine's background jobs, which the executor normally runs in a worker thread with its own ports. */
import type { Job } from '@torc/base/ports/executor';
import { compactJob } from './jobs/compact-job.ts';
import { flushJob } from './jobs/flush-job.ts';
import { decodeJob, encodeJob, type JOB_KINDS, type RemoveFilesJob } from './jobs/job-codec.ts';
import { IncomingRangeTransfers } from './jobs/receive-range-job.ts';
import { garbageSamplingJob } from './jobs/garbage-sampling-job.ts';
import { loadFilterJob } from './jobs/load-filter-job.ts';
import { scrubJob } from './jobs/scrub-job.ts';
import { nameFileJob } from './jobs/name-file-job.ts';
import { summaryJob } from './jobs/summary-job.ts';
import { jobResourcesWithGlobalKeyFilter, type JobPorts } from './jobs/job-resources.ts';
import { removeIfPossible } from './remove-files.ts';
import { IoBufferPool } from './sstable/io-buffer-pool.ts';

type JobKind = (typeof JOB_KINDS)[number];

export function createStorageJobs(ports: JobPorts): Readonly<Record<JobKind, Job>> {
  const parts = { ...ports, bufferPool: new IoBufferPool() };
  const receptions = new IncomingRangeTransfers();
  return {
    flush: (input, shared = []) => flushJob(parts, input, shared),
    compact: (input, shared = []) => compactJob(parts, input, shared),
    receive: (input, shared = []) =>
      receptions.run(jobResourcesWithGlobalKeyFilter(parts, shared[1]), input, shared[2]),
    filter: (input, shared = []) => loadFilterJob(parts, input, shared),
    summary: (input, shared = []) => summaryJob(ports, input, shared),
    names: (input, shared = []) => nameFileJob(parts, input, shared),
    remove: (input) => removeJob(ports, input),
    sample: (input, shared = []) => garbageSamplingJob(ports, input, shared),
    scrub: (input, shared = []) => scrubJob(ports, input, shared),
  };
}

/** Deletes files in the worker, because freeing the blocks of a large file takes milliseconds. */
function removeJob({ disk }: JobPorts, input: Uint8Array): Uint8Array {
  removeIfPossible(disk, decodeJob<RemoveFilesJob>(input).paths);
  return encodeJob({});
}
