/** The fixture of the executor suite. */
import type { Executor } from '@torc/base/ports/executor';
import { type ConformanceCase, type Closable, defineCase } from './suite.ts';

export interface ExecutorFixture extends Closable {
  /** An executor with the jobs of `createJobs`, from `executor-jobs.ts`. */
  readonly executor: Executor;
  settle<T>(work: Promise<T>): Promise<T>;
}

export const defineExecutorTestCase: (
  name: string,
  body: (fixture: ExecutorFixture) => Promise<void>,
) => ConformanceCase<ExecutorFixture> = defineCase<ExecutorFixture>;
