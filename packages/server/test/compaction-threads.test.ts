/** Tests the default of `--compaction-threads`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultCompactionThreads } from '../src/process/memory-limit.ts';

const MIB = 1024 * 1024;

test('the default number of compaction threads is limited by the cores, by the memory, and to four', () => {
  const byCores = [1, 2, 3, 4, 64].map((cores) => defaultCompactionThreads(8192 * MIB, cores));
  const byMemory = [128, 512, 1024].map((memoryMib) => defaultCompactionThreads(memoryMib * MIB, 64));
  assert.deepEqual([byCores, byMemory].flat(), [0, 0, 1, 2, 4, 0, 1, 2]);
});
