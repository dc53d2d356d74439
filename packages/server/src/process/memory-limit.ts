/**
 * Fits the default memory budget to the machine and to the limit of the process's control group, as set by a container
 * or by systemd, and derives the defaults that depend on the budget.
 */
import os from 'node:os';
import process from 'node:process';
import { DEFAULT_ENGINE_OPTIONS } from '@torc/storage/options';
import { cgroupMemoryLimitBytes } from './cgroup-limits.ts';

const MIB = 1024 * 1024;

/** The memory that a busy node needs besides its budget. The Helm chart has the same number. */
export const RUNTIME_OVERHEAD_BYTES: number = 200 * MIB;

/** The number of memtables that must fit in the memory budget: the active one, and two that are being flushed. */
export const MEMTABLES = 3;

/** A smaller budget saves no memory under load, and slows down writes. */
const MIN_BUDGET_BYTES = 32 * MIB;

/** The budget's share of the memory beyond the overhead. The rest is left for connection buffers and scripts. */
const BUDGET_SHARE = 2 / 3;

/** The default memtable size is at most this fraction of the memory budget. */
const MEMTABLE_SHARE = 1 / 8;

/** The memory that the process can use, rounded down to whole MiB. */
export function memoryLimitBytes(): number {
  const limits = [os.totalmem(), cgroupMemoryLimitBytes() ?? process.constrainedMemory()];
  // For an unknown size, Node.js returns `undefined`, 0 or 2^64, depending on its version.
  return Math.floor(Math.min(...limits.filter((bytes) => bytes > 0)) / MIB) * MIB;
}

/**
 * Returns the budget that replaces the default one, or `undefined` if the default fits in `limitBytes`.
 * `memtableBytes` is the memtable size, if the user has chosen one.
 */
export function loweredMemoryBudget(limitBytes: number, memtableBytes = 0): number | undefined {
  const fittingBytes = Math.floor(((limitBytes - RUNTIME_OVERHEAD_BYTES) * BUDGET_SHARE) / MIB) * MIB;
  const bytes = Math.max(fittingBytes, MIN_BUDGET_BYTES, MEMTABLES * memtableBytes);
  return bytes < DEFAULT_ENGINE_OPTIONS.memoryBytes ? bytes : undefined;
}

export function defaultMemtableBytes(memoryBytes: number): number {
  return Math.min(DEFAULT_ENGINE_OPTIONS.memtableBytes, Math.floor(memoryBytes * MEMTABLE_SHARE));
}

const MEMORY_PER_COMPACTION_THREAD_BYTES = 512 * 1024 * 1024;
const MAX_DEFAULT_COMPACTION_THREADS = 4;

/** One core serves the clients, and another one flushes. Each thread's memory is taken from the caches. */
export function defaultCompactionThreads(memoryBytes: number, cores: number = os.availableParallelism()): number {
  const affordable = Math.floor(memoryBytes / MEMORY_PER_COMPACTION_THREAD_BYTES);
  return Math.max(0, Math.min(cores - 2, affordable, MAX_DEFAULT_COMPACTION_THREADS));
}
