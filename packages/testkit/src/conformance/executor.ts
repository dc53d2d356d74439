/**
 * The conformance tests for implementations of the `Executor` interface. They submit the test jobs defined in
 * `executor-jobs.ts`. The code that runs these tests must supply the `pause` function that those jobs use for waiting.
 */
import { DamageError, DiskError, ExecutorError } from '@torc/base/errors';
import { type ExecutorFixture, defineExecutorTestCase } from './executor-fixture.ts';
import { DISK_ERROR_CODES } from './executor-jobs.ts';
import { LONG_RUNNING_JOB_CASES } from './executor-long-jobs.ts';
import {
  type ConformanceCase,
  expect,
  expectBytesEqual,
  expectEqual,
  expectRejects,
  pseudoRandomBytes,
} from './suite.ts';

const SHORT_JOB_CASES: readonly ConformanceCase<ExecutorFixture>[] = [
  defineExecutorTestCase('run resolves to the output of the job', async ({ executor, settle }) => {
    expectBytesEqual(await settle(executor.run('reverse', Uint8Array.of(1, 2, 3))), Uint8Array.of(3, 2, 1), 'reverse');
    expectBytesEqual(await settle(executor.run('sum', Uint8Array.of(1, 2, 3))), Uint8Array.of(6), 'sum');
  }),
  defineExecutorTestCase('empty and large inputs are echoed intact', async ({ executor, settle }) => {
    for (const length of [0, 1, 65536, 1 << 20]) {
      expectBytesEqual(
        await settle(executor.run('echo', pseudoRandomBytes(length))),
        pseudoRandomBytes(length),
        `${length} bytes`,
      );
    }
  }),
  defineExecutorTestCase(
    'passing a view as input leaves the rest of its buffer intact',
    async ({ executor, settle }) => {
      const arena = pseudoRandomBytes(4096);
      expectBytesEqual(
        await settle(executor.run('echo', arena.subarray(100, 200))),
        pseudoRandomBytes(4096).subarray(100, 200),
        'part',
      );
      expectBytesEqual(arena.subarray(0, 100), pseudoRandomBytes(4096).subarray(0, 100), 'bytes before');
      expectBytesEqual(arena.subarray(200), pseudoRandomBytes(4096).subarray(200), 'bytes behind');
    },
  ),
  defineExecutorTestCase(
    "a result does not change when a later job overwrites the worker's array",
    async ({ executor, settle }) => {
      const result = await settle(executor.run('keep', pseudoRandomBytes(100)));
      await settle(executor.run('scribbleOnKept', new Uint8Array(0)));
      expectBytesEqual(result, pseudoRandomBytes(100), 'the result after the job scribbled');
      result.fill(1);
    },
  ),
  defineExecutorTestCase(
    'writes to shared buffers are visible to both the caller and the job',
    async ({ executor, settle }) => {
      const shared = [64, 4096, 20, 1 << 20].map((sizeBytes) => new SharedArrayBuffer(sizeBytes));
      const views = shared.map((buffer) => new Uint8Array(buffer));
      views.forEach((view, place) => {
        view[view.length - 1] = 9 + place;
      });
      const seen = await settle(executor.run('markShared', pseudoRandomBytes(10), shared));
      expectBytesEqual(seen, Uint8Array.of(9, 10, 11, 12), 'seen by the job, in order');
      views.forEach((view, place) => {
        expectBytesEqual(
          view.slice(0, 11),
          Uint8Array.of(...pseudoRandomBytes(10), place),
          `seen by the caller in buffer ${place}`,
        );
      });
    },
  ),
  defineExecutorTestCase('a job may get no shared buffers, or the same buffer twice', async ({ executor, settle }) => {
    expectEqual((await settle(executor.run('markShared', pseudoRandomBytes(1)))).length, 0, 'buffers, with no list');
    expectEqual(
      (await settle(executor.run('markShared', pseudoRandomBytes(1), []))).length,
      0,
      'buffers, with an empty list',
    );
    const shared = new SharedArrayBuffer(8);
    new Uint8Array(shared)[7] = 5;
    const works = [1, 2].map(() => executor.run('markShared', pseudoRandomBytes(1), [shared, shared]));
    for (const seen of await settle(Promise.all(works))) expectBytesEqual(seen, Uint8Array.of(5, 5), 'seen by the job');
  }),
  defineExecutorTestCase(
    'changing the list of shared buffers after run does not affect the job',
    async ({ executor, settle }) => {
      const list = [new SharedArrayBuffer(8)];
      const work = executor.run('markShared', pseudoRandomBytes(1), list);
      list.push(new SharedArrayBuffer(8));
      list.shift();
      list.shift();
      expectEqual((await settle(work)).length, 1, 'buffers that the job saw');
    },
  ),
  defineExecutorTestCase('each of 50 concurrent jobs resolves to its own result', async ({ executor, settle }) => {
    const works = Array.from({ length: 50 }, (_, i) => executor.run(i % 2 === 0 ? 'echo' : 'spin', Uint8Array.of(i)));
    const results = await settle(Promise.all(works));
    results.forEach((result, i) => {
      expectEqual(result[0], i, `answer ${i}`);
    });
  }),
  defineExecutorTestCase(
    'an unknown job kind rejects with an ExecutorError that names it',
    async ({ executor, settle }) => {
      for (const kind of ['nothing', '', '__proto__', 'toString']) {
        const error = await expectRejects(
          ExecutorError,
          () => settle(executor.run(kind, pseudoRandomBytes(1))),
          `kind "${kind}"`,
        );
        expect(error.message.includes(kind), `message: ${error.message}`);
      }
    },
  ),
  defineExecutorTestCase(
    'a job that throws rejects with its message, and other jobs still run',
    async ({ executor, settle }) => {
      const good = executor.run('echo', pseudoRandomBytes(5));
      for (const kind of ['throwNow', 'throwLater']) {
        const error = await expectRejects(ExecutorError, () => settle(executor.run(kind, pseudoRandomBytes(1))), kind);
        expect(error.message.includes('the job is unhappy'), `message: ${error.message}`);
      }
      expectBytesEqual(await settle(good), pseudoRandomBytes(5), 'the job before');
      expectBytesEqual(await settle(executor.run('echo', pseudoRandomBytes(6))), pseudoRandomBytes(6), 'the job after');
    },
  ),
  defineExecutorTestCase('a DiskError thrown by a job keeps its class and fields', async ({ executor, settle }) => {
    for (const [place, code] of DISK_ERROR_CODES.entries()) {
      const run = (): Promise<unknown> => settle(executor.run('throwDiskError', Uint8Array.of(place)));
      const error = await expectRejects(DiskError, run, code);
      expectEqual(error.name, 'DiskError', 'name');
      expectEqual(error.code, code, 'code');
      expectEqual(error.path, 'tables/7: new', 'path');
      expectEqual(error.message, 'tables/7: new: the disk: is unhappy', 'message');
    }
    expectBytesEqual(await settle(executor.run('echo', pseudoRandomBytes(6))), pseudoRandomBytes(6), 'the job after');
  }),
  defineExecutorTestCase('a DamageError thrown by a job keeps its class and fields', async ({ executor, settle }) => {
    const run = (): Promise<unknown> => settle(executor.run('throwDamageError', pseudoRandomBytes(1)));
    const error = await expectRejects(DamageError, run, 'damage');
    expectEqual(error.name, 'DamageError', 'name');
    expectEqual(error.path, 'tables/7', 'path');
    expectEqual(error.offset, 2 ** 40 + 1, 'offset');
    expectEqual(error.message, new DamageError('tables/7', 2 ** 40 + 1, 'checksum of block 3').message, 'message');
  }),
  defineExecutorTestCase('close waits for running jobs', async ({ executor, settle }) => {
    let finished = 0;
    const works = Array.from({ length: 8 }, (_, i) =>
      executor.run('spin', Uint8Array.of(i)).then(() => {
        finished++;
      }),
    );
    await settle(executor.close());
    await settle(Promise.all(works));
    expectEqual(finished, 8, 'finished jobs');
  }),
  defineExecutorTestCase('run after close rejects; closing twice is fine', async ({ executor, settle }) => {
    await settle(executor.close());
    await settle(executor.close());
    await expectRejects(ExecutorError, () => settle(executor.run('echo', pseudoRandomBytes(1))), 'run after close');
  }),
];

export const EXECUTOR_CASES: readonly ConformanceCase<ExecutorFixture>[] = [
  ...SHORT_JOB_CASES,
  ...LONG_RUNNING_JOB_CASES,
];
