/** Tests that a worker thread loads the storage engine's job module, and uses the directory that it is given. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ExecutorError } from '@torc/base/errors';
import type { EngineJobSettings } from '../src/engine-jobs.ts';
import { WorkerExecutor } from '../src/ports/executor-worker.ts';
import { workerModuleUrl } from '../src/worker-modules.ts';

test("a worker thread loads the storage engine's job module, and creates the data directory", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'torc-jobs-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const settings: EngineJobSettings = { root: join(directory, 'data') };
  const module = workerModuleUrl('engine-jobs');
  const executor = new WorkerExecutor({ module, settings, threads: 1 });
  // This error shows that the module loaded. A failed load would end the worker with a different error.
  await assert.rejects(executor.run('no such job', new Uint8Array(0)), (error: unknown) => {
    return error instanceof ExecutorError && error.message === 'no job of kind no such job';
  });
  assert.ok(existsSync(settings.root));
  await executor.close();
});
