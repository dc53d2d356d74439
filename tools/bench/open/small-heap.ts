/** Preloaded into a store's process to apply the heap settings of `torc start`. */
import { isMainThread } from 'node:worker_threads';
import { limitV8HeapGrowth } from '@torc/server/process/small-heap';

if (isMainThread) limitV8HeapGrowth();
