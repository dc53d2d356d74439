/**
 * Executor suite cases for long jobs that wait midway. Test and job synchronize through words of shared memory, so no
 * case depends on timing.
 */
import { type ExecutorFixture, defineExecutorTestCase } from './executor-fixture.ts';
import { type ConformanceCase, expect, expectBytesEqual, expectEqual } from './suite.ts';

/**
 * Indexes of four flags in a shared Int32Array. The test jobs (`relay` in `executor-jobs.ts`) set these flags and wait
 * for them, to synchronize with each other.
 */
const [BEGUN, GO, DONE, SPARE] = [0, 1, 2, 3] as const;

export const LONG_RUNNING_JOB_CASES: readonly ConformanceCase<ExecutorFixture>[] = [
  defineExecutorTestCase('several waiting jobs do not block other jobs', async ({ executor, settle }) => {
    const control = new SharedArrayBuffer(16);
    const waiting = Array.from({ length: 6 }, () => executor.run('relay', Uint8Array.of(BEGUN, GO, DONE), [control]));
    await settle(executor.run('relay', Uint8Array.of(SPARE, BEGUN, SPARE), [control]));
    expectBytesEqual(
      await settle(executor.run('reverse', Uint8Array.of(1, 2))),
      Uint8Array.of(2, 1),
      'a job meanwhile',
    );
    expectEqual(Atomics.load(new Int32Array(control), DONE), 0, 'jobs that went on without being told');
    await settle(executor.run('relay', Uint8Array.of(GO, GO, SPARE), [control]));
    for (const output of await settle(Promise.all(waiting))) {
      expectBytesEqual(output, Uint8Array.of(BEGUN, GO, DONE), 'the answer of one that waited');
    }
  }),
  defineExecutorTestCase(
    'two long jobs can interleave, and both return the right result',
    async ({ executor, settle }) => {
      const rounds = 12;
      const [turn, page] = [new SharedArrayBuffer(4), new SharedArrayBuffer(rounds * 2)];
      const works = [0, 1].map((me) => executor.run('takeTurns', Uint8Array.of(me, rounds), [turn, page]));
      const outputs = await settle(Promise.all(works));
      outputs.forEach((output, me) => {
        const wanted = Uint8Array.from({ length: rounds }, (_, round) => round * 2 + me);
        expectBytesEqual(output, wanted, `the answer of job ${me}`);
      });
      const wanted = Uint8Array.from({ length: rounds * 2 }, (_, i) => (i % 2) + 1);
      expectBytesEqual(new Uint8Array(page).slice(), wanted, 'what both wrote');
    },
  ),
  defineExecutorTestCase('close waits for a job that is suspended midway', async ({ executor, settle }) => {
    const control = new SharedArrayBuffer(16);
    const words = new Int32Array(control);
    let answered = false;
    const work = executor.run('relay', Uint8Array.of(BEGUN, GO, DONE), [control]).then(() => {
      answered = true;
    });
    await settle(executor.run('relay', Uint8Array.of(SPARE, BEGUN, SPARE), [control]));
    let closed = false;
    const closing = executor.close().then(() => {
      closed = true;
    });
    expect(!answered && !closed, 'the job waits for a word that nobody has set');
    Atomics.store(words, GO, 1);
    await settle(closing);
    expectEqual(Atomics.load(words, DONE), 1, 'the last word of the job, once close is done');
    await settle(work);
    expect(answered, 'the job was not answered');
  }),
  defineExecutorTestCase(
    'a job that fails does not affect another job that is waiting',
    async ({ executor, settle }) => {
      const control = new SharedArrayBuffer(16);
      const work = executor.run('relay', Uint8Array.of(BEGUN, GO, DONE), [control]);
      await settle(executor.run('throwLater', new Uint8Array(0)).then(expectNothing, ignore));
      await settle(executor.run('relay', Uint8Array.of(GO, GO, SPARE), [control]));
      expectBytesEqual(await settle(work), Uint8Array.of(BEGUN, GO, DONE), 'the answer of the other');
    },
  ),
];

function expectNothing(): void {
  expect(false, 'the job that throws was answered');
}

function ignore(): void {}
