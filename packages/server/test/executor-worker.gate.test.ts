/** Tests the worker executor beyond its conformance suite: real threads, a custom job module, and workers that exit. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { DamageError, DiskError, ExecutorError } from '@torc/base/errors';
import { WorkerExecutor } from '../src/ports/executor-worker.ts';

const module = new URL('./fixtures/executor-jobs.ts', import.meta.url).href;
const NOTHING = new Uint8Array(0);

test('jobs run in another thread, with the settings that were given', async () => {
  const settings = { directory: 'somewhere', sizes: [1, 2] };
  const executor = new WorkerExecutor({ module, settings, threads: 1 });
  assert.deepEqual(JSON.parse(Buffer.from(await executor.run('settings', NOTHING)).toString()), settings);
  assert.equal((await executor.run('where', NOTHING))[0], 0);
  await executor.close();
});

test('a worker has a small young generation, and an old generation of at least 1 GiB', async () => {
  const executor = new WorkerExecutor({ module, threads: 1 });
  const limits = JSON.parse(Buffer.from(await executor.run('limits', NOTHING)).toString()) as Record<string, number>;
  assert.equal(limits['maxYoungGenerationSizeMb'], 6);
  assert.ok((limits['maxOldGenerationSizeMb'] as number) >= 1024, `${limits['maxOldGenerationSizeMb']} MiB`);
  await executor.close();
});

test('a worker starts only with its first job', async () => {
  const [early, late] = [new WorkerExecutor({ module, threads: 1 }), new WorkerExecutor({ module, threads: 1 })];
  const firstThreadId = (await late.run('where', NOTHING))[1] as number;
  assert.equal((await early.run('where', NOTHING))[1], firstThreadId + 1);
  await Promise.all([early.close(), late.close()]);
});

test('dedicated threads run only their kind of job, and a further one starts only when the others are busy', async () => {
  const executor = new WorkerExecutor({ module, threads: 1, dedicated: { kind: 'sleep', threads: 2 } });
  const sleep = async (): Promise<number | undefined> => (await executor.run('sleep', Uint8Array.of(1)))[0];
  const alone = new Set([await sleep(), await sleep()]);
  const together = new Set(await Promise.all([sleep(), sleep(), sleep()]));
  assert.deepEqual([alone.size, together.size], [1, 2]);
  assert.ok(!together.has((await executor.run('where', NOTHING))[1]));
  await executor.close();
});

test('two threads run two jobs at the same time', async () => {
  const executor = new WorkerExecutor({ module, threads: 2 });
  await Promise.all([executor.run('where', NOTHING), executor.run('where', NOTHING)]);
  const ran = await Promise.all([executor.run('sleep', Uint8Array.of(50)), executor.run('sleep', Uint8Array.of(50))]);
  assert.notEqual(ran[0]?.[0], ran[1]?.[0]);
  await executor.close();
});

test("a job's input buffers are copied to the worker, and stay usable by the caller", async () => {
  const executor = new WorkerExecutor({ module, threads: 1 });
  const whole = new Uint8Array(100);
  const part = new Uint8Array(100).subarray(10, 20);
  await Promise.all([executor.run('where', whole), executor.run('where', part)]);
  assert.equal(whole.byteLength, 100);
  assert.equal(part.byteLength, 10);
  await executor.close();
});

test('a worker that exits fails its jobs, and is replaced', async () => {
  const executor = new WorkerExecutor({ module, threads: 1 });
  const works = [executor.run('exit', NOTHING), executor.run('sleep', Uint8Array.of(1))];
  for (const work of works) {
    await assert.rejects(work, (error: unknown) => error instanceof ExecutorError && /ended/.test(error.message));
  }
  assert.equal((await executor.run('where', NOTHING))[0], 0);
  await executor.close();
});

test('a job module may be given as a package specifier', async () => {
  const executor = new WorkerExecutor({ module: '@torc/testkit/conformance/executor-jobs', settings: {}, threads: 1 });
  assert.deepEqual(await executor.run('reverse', Uint8Array.of(1, 2)), Uint8Array.of(2, 1));
  await executor.close();
});

test("a job's error is rethrown with its own class, and without the worker's stack", async () => {
  const executor = new WorkerExecutor({ module: '@torc/testkit/conformance/executor-jobs', settings: {}, threads: 1 });
  for (const [kind, type] of [
    ['throwDiskError', DiskError],
    ['throwDamageError', DamageError],
    ['throwNow', ExecutorError],
  ] as const) {
    await assert.rejects(executor.run(kind, NOTHING), (error: unknown) => {
      assert.ok(error instanceof type, kind);
      return !(error.stack ?? '').includes('executor-jobs');
    });
  }
  await executor.close();
});

test('a module that cannot be loaded fails each job with the reason', async () => {
  const executor = new WorkerExecutor({ module: 'file:///no/such/module.ts', threads: 1 });
  for (let i = 0; i < 2; i++) {
    await assert.rejects(executor.run('where', NOTHING), (error: unknown) => {
      return error instanceof ExecutorError && /no\/such\/module/.test(error.message);
    });
  }
  await executor.close();
});

test('an executor keeps its process alive only while it has a job', () => {
  const owner = fileURLToPath(new URL('./fixtures/executor-owner.ts', import.meta.url));
  for (const [mode, wanted] of [
    ['idle', ''],
    ['busy', 'slept'],
  ] as const) {
    const options = { encoding: 'utf8', timeout: 120_000 } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, ['--conditions=torc-src', owner, mode], options);
    assert.equal(status, 0, stderr);
    assert.equal(stdout, wanted);
  }
});

test('a job with its own copy of the error classes, as in a bundled application, still reports a full disk', async () => {
  const copy = `${import.meta.resolve('@torc/base/errors')}?copy`;
  const code = `import { DiskError } from ${JSON.stringify(copy)};
    export const createJobs = () => ({ write() { throw new DiskError('full', 'table-1', 'no space'); } });`;
  const executor = new WorkerExecutor({ module: `data:text/javascript,${encodeURIComponent(code)}`, threads: 1 });
  await assert.rejects(executor.run('write', NOTHING), new DiskError('full', 'table-1', 'no space'));
  await executor.close();
});
