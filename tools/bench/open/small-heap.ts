/** Preloaded into a store's process to apply the heap settings that `torc start` has with a small budget. */
import { isMainThread } from 'node:worker_threads';
import { limitV8HeapGrowth } from '@torc/server/process/heap-flags';

if (isMainThread) limitV8HeapGrowth(0);
