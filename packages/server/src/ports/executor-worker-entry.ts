/**
 * The entry point of a worker thread: loads the job module, runs the requested jobs, and replies to each request.
 *
 * 1. If a job throws, the error is sent as its reply and the worker continues.
 * 2. If the module cannot be loaded, the worker exits with that error, and the executor fails the waiting jobs with it.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '@torc/base/assert';
import { serializeJobFailure, type Job } from '@torc/base/ports/executor';
import { lowerThreadPriority } from '../process/thread-priority.ts';
import type { JobReply, JobRequest, WorkerSettings } from './executor-messages.ts';

interface JobModule {
  createJobs(settings: unknown): Readonly<Record<string, Job>> | Promise<Readonly<Record<string, Job>>>;
}

lowerThreadPriority();

const port = parentPort;
assert(port !== null, 'this module runs in a worker');
const { module, settings } = workerData as WorkerSettings;
const loaded = (await import(module)) as JobModule;
const jobs = await loaded.createJobs(settings);

port.on('message', (request: JobRequest) => {
  void answer(request).then((reply) => port.postMessage(reply));
});

async function answer({ id, kind, input, shared }: JobRequest): Promise<JobReply> {
  const job = Object.hasOwn(jobs, kind) ? jobs[kind] : undefined;
  if (job === undefined) return { id, failure: { name: 'ExecutorError', detail: `no job of kind ${kind}` } };
  try {
    return { id, output: new Uint8Array(await job(input, shared)) };
  } catch (error: unknown) {
    return { id, failure: serializeJobFailure(kind, error) };
  }
}
