/**
 * The module that a worker thread loads to run storage engine jobs. It creates its own ports over the same files.
 *
 * 1. The main thread refers to it as `workerModuleUrl('engine-jobs')`, and passes the settings below.
 * 2. Only data crosses threads. The worker does not share the main thread's disk, clock or compressor objects.
 *
 * Both threads use the same directory. The engine decides which files a job may touch.
 */
import type { Job } from '@torc/base/ports/executor';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { createStorageJobs } from '@torc/storage/jobs';
import { useNativeBulkMemory } from './ports/bulk-memory-native.ts';
import { SystemClock } from './ports/clock-system.ts';
import { NativeCompressor } from './ports/compressor-native.ts';
import { FsDisk } from './ports/disk-fs.ts';
import { reuseLargeBuffers } from './process/garbage-collector.ts';
import { DirectoryLockGuard } from './directory/directory-lock-guard.ts';

export interface EngineJobSettings {
  /** The root directory of the main thread's `FsDisk`. */
  readonly root: string;
  /** The nonce of the directory lock. If omitted, the worker does not check the lock. */
  readonly lockNonce?: string;
}

/** Minimum interval between the worker's checks that this process still holds the lock. */
const LOCK_CHECK_INTERVAL_MS = 1000;

/** @public The worker entry point looks up this export by name. */
export function createJobs({ root, lockNonce }: EngineJobSettings): Readonly<Record<string, Job>> {
  reuseLargeBuffers();
  useNativeBulkMemory();
  return createStorageJobs({
    disk: new FsDisk(
      root,
      lockNonce === undefined ? undefined : throttledLockCheck(new DirectoryLockGuard(root, lockNonce)),
    ),
    compressor: new NativeCompressor(),
    clock: new SystemClock(),
    probe: NO_OP_PROBE,
  });
}

function throttledLockCheck(lockGuard: DirectoryLockGuard): () => void {
  let checkedMs = Number.NEGATIVE_INFINITY;
  return () => {
    const nowMs = performance.now();
    if (nowMs - checkedMs < LOCK_CHECK_INTERVAL_MS) return;
    lockGuard.confirm();
    checkedMs = nowMs;
  };
}
