/** Remembers the failed steps and test files of the last run, for `npm test -- --failed`. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { FinishedStep } from './schedule.ts';
import type { Step } from './step.ts';

export interface Failures {
  /** The command line of the run, which determines the seed and the size of the tests. */
  readonly args: readonly string[];
  /** Without `files`, the whole step has to run again. */
  readonly steps: readonly { readonly name: string; readonly files?: readonly string[] | undefined }[];
}

/** Steps that were chosen but never ran count as failed. */
export function saveFailures(
  path: string,
  args: readonly string[],
  chosen: readonly Step[],
  finished: readonly FinishedStep[],
): void {
  const results = new Map(finished.map(({ step, result }) => [step.name, result]));
  const failed = chosen.filter(({ name }) => results.get(name)?.ok !== true);
  const steps = failed.map(({ name, files }) => ({ name, files: results.get(name)?.failedFiles ?? files }));
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, JSON.stringify({ args, steps } satisfies Failures));
}

export function loadFailures(path: string): Failures {
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Failures) : { args: [], steps: [] };
}

/** Returns the failed steps, limited to their failed files. */
export function stepsToRepeat(all: readonly Step[], { steps }: Failures): readonly Step[] {
  return all.flatMap((step) => {
    const failed = steps.find(({ name }) => name === step.name);
    const files = step.files?.filter((file) => failed?.files?.includes(file) !== false);
    return failed === undefined || files?.length === 0 ? [] : { ...step, files };
  });
}
