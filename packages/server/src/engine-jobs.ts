/**
 * The module that a worker loads for the storage engine: its jobs, with ports of the worker's own over the same files.
 *
 * 1. The owner names it by `moduleBeside(import.meta.url, 'engine-jobs')`, with the settings below.
 * 2. Only data crosses to this thread: nothing of the owner's disk, clock or compressor is shared with it.
 *
 * Caveat: both threads see one directory. Which files a job may touch is for the engine to say, not for here.
 */
import type { Job } from '@torc/base/ports/executor';
import { SILENT_PROBE } from '@torc/base/ports/probe';
import { storageJobs } from '@torc/storage/jobs';
import { SystemClock } from './ports/clock-system.ts';
import { NativeCompressor } from './ports/compressor-native.ts';
import { FsDisk } from './ports/disk-fs.ts';
import { Tenure } from './directory/tenure.ts';

export interface EngineJobSettings {
  /** The directory that the owner's `FsDisk` has as its root. */
  readonly root: string;
  /** Of the owner's lock on it; without, nobody else can have the directory. */
  readonly lockNonce?: string;
}

/** How long the worker relies on having read that the lock is still the owner's. */
const LOOK_AGAIN_MS = 1000;

/** @public The worker finds it by its name. */
export function createJobs({ root, lockNonce }: EngineJobSettings): Readonly<Record<string, Job>> {
  return storageJobs({
    disk: new FsDisk(root, lockNonce === undefined ? undefined : looksNowAndThen(new Tenure(root, lockNonce))),
    compressor: new NativeCompressor(),
    clock: new SystemClock(),
    probe: SILENT_PROBE,
  });
}

function looksNowAndThen(tenure: Tenure): () => void {
  let lookedMs = Number.NEGATIVE_INFINITY;
  return () => {
    const nowMs = performance.now();
    if (nowMs - lookedMs < LOOK_AGAIN_MS) return;
    tenure.confirm();
    lookedMs = nowMs;
  };
}
