/** The memory budget of `torc start` on a machine with little memory. */
import assert from 'node:assert/strict';
import os from 'node:os';
import { test } from 'node:test';
import { readStartConfig, startCommand } from '../../src/commands/start.ts';

const MIB = 1024 * 1024;

for (const [limitMib, environment, memoryMib, memtableMib, warning] of [
  [2 ** 44, {}, 512, 64, /^$/],
  [1024, {}, 512, 64, /^$/],
  [512, {}, 208, 26, /^$/],
  [459.3, {}, 172, 21.5, /^$/],
  [256, { TORC_MAXMEMORY: '10gb' }, 37, 37 / 8, /^$/],
  [128, {}, 32, 4, /^--memory 32mb does not fit the memory limit of 128mb.* at least 232mb$/],
  [512, { TORC_MEMORY: '312mb' }, 312, 39, /^$/],
  [512, { TORC_MEMORY: '512mb' }, 512, 64, /at least 712mb, or lower --memory$/],
  [256, { TORC_MEMTABLE: '64mb' }, 192, 64, /does not fit/],
] as const) {
  test(`a limit of ${limitMib} MiB with ${JSON.stringify(environment)} gives a budget of ${memoryMib} MiB`, ({
    mock,
  }) => {
    mock.method(os, 'totalmem', () => limitMib * MIB);
    const { plan, warnings } = readStartConfig(startCommand(), undefined, environment);
    const { memoryBytes, memtableBytes } = plan.start.options.engine ?? {};
    assert.deepEqual([memoryBytes, memtableBytes], [memoryMib * MIB, memtableMib * MIB]);
    assert.match(warnings.join(), warning);
  });
}
