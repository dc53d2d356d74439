/**
 * The far side of the worker executor: loads the module with the jobs, runs what it is told, answers each.
 *
 * 1. A job that throws answers with its failure; the worker goes on.
 * 2. If the module cannot be loaded the worker ends with that error, which its owner passes on to waiting jobs.
 */
import { getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '@torc/base/assert';
import { describeFailure, type Job } from '@torc/base/ports/executor';
import type { JobReply, JobRequest, WorkerSettings } from './executor-messages.ts';

interface JobModule {
  createJobs(settings: unknown): Readonly<Record<string, Job>> | Promise<Readonly<Record<string, Job>>>;
}

/**
 * In the system's scale, from -20 to 19: of a processor that the main thread wants too, this one gets a third. With less
 * it stalls the main thread, which now and then needs a lock of the runtime that this one holds: for 50 ms at 10.
 */
const NICE = 3;

yieldToOthers();

const port = parentPort;
assert(port !== null, 'this module runs in a worker');
const { module, settings } = workerData as WorkerSettings;
const loaded = (await import(module)) as JobModule;
const jobs = await loaded.createJobs(settings);

port.on('message', (request: JobRequest) => {
  void answer(request).then((reply) => port.postMessage(reply));
});

/** On Linux a thread has a priority of its own; elsewhere this would be the whole process. Where it may not be set things work all the same. */
function yieldToOthers(): void {
  try {
    if (process.platform === 'linux' && getPriority() < NICE) setPriority(NICE);
  } catch {
    // Nothing depends on it.
  }
}

async function answer({ id, kind, input, shared }: JobRequest): Promise<JobReply> {
  const job = Object.hasOwn(jobs, kind) ? jobs[kind] : undefined;
  if (job === undefined) return { id, failure: { name: 'ExecutorError', detail: `no job of kind ${kind}` } };
  try {
    return { id, output: new Uint8Array(await job(input, shared)) };
  } catch (error: unknown) {
    return { id, failure: describeFailure(kind, error) };
  }
}
