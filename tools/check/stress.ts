/** `npm test -- --stress N`: repeats steps while every core is busy, which exposes races and tight timeouts. */
import { Worker } from 'node:worker_threads';
import type { Step, StepResult } from './step.ts';
import { addTestCounts, emptyTestCounts } from './tally.ts';

/** Returns a step that runs `step` up to `count` times, and ends at the first failure. */
export function repeated(step: Step, count: number): Step {
  const run = async (files?: readonly string[]): Promise<StepResult> => {
    let [cpuSeconds, tally] = [0, emptyTestCounts];
    for (let number = 1; number <= count; number += 1) {
      const result = await step.run(files);
      cpuSeconds += result.cpuSeconds ?? 0;
      if (!result.ok) return { ...result, cpuSeconds, output: `run ${number} of ${count} failed\n${result.output}` };
      tally = addTestCounts(tally, result.tally ?? emptyTestCounts);
    }
    return { ok: true, output: `${count} runs passed\n`, cpuSeconds, tally };
  };
  return { ...step, run };
}

/** Starts threads that spin until this process exits. */
export function occupyCores(count: number): void {
  for (let index = 0; index < count; index += 1) new Worker('for (;;);', { eval: true }).unref();
}
