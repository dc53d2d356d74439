/**
 * Runs a group of test files in one process (`one-process.ts`), and counts the results.
 *
 * The group fails if a test fails, if no test ran, or if the test runner exits with an error. The last can happen
 * without a failed test, after a crash or when a file cannot be loaded.
 */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { tmpdir } from 'node:os';
import { binFolder } from '../root.ts';
import { SIMULATION_FLAGS } from '../sim/node-flags.ts';
import { type CommandOptions, type CommandResult, runCommand } from './command.ts';
import { readTestLines, type TestReport } from './test-lines.ts';
import type { StepResult } from './step.ts';

export interface TestGroup extends CommandOptions {
  readonly files: readonly string[];
}

export async function runTests(group: TestGroup): Promise<StepResult> {
  const folder = await mkdtemp(join(tmpdir(), 'torc-tests-'));
  try {
    const lines = join(folder, 'lines');
    const [flags, mode] = group.yields ? [SIMULATION_FLAGS, 'virtual-time'] : [[], 'real-time'];
    const args = ['--conditions=torc-src', ...flags, 'tools/check/one-process.ts', mode, lines, ...group.files];
    const done = await runCommand(join(binFolder, 'node'), args, { ...group, progressFile: lines });
    const report = readTestLines(await readFile(lines, 'utf8').catch(() => ''));
    return { ...verdictOf(report, done, group.files), cpuSeconds: done.cpuSeconds, slowest: report.slowest };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function verdictOf(report: TestReport, done: CommandResult, files: readonly string[]): StepResult {
  const { tally } = report;
  const end = done.code !== 0 && report.lastTest !== undefined ? `the last test that ended: ${report.lastTest}\n` : '';
  const output = `${report.failures}${done.output}${end}`;
  const failed = (why: string): StepResult => ({
    ok: false,
    output: `${why}\n${output}`,
    tally: { ...tally, failed: 1 },
  });
  if (tally.failed > 0) {
    // A test of a shared suite reports the suite's file, and a crash leaves files without a result.
    const isAttributable = report.failedFiles.every((file) => files.includes(file));
    const unfinished = files.filter((file) => !report.reportedFiles.has(file));
    return {
      ok: false,
      output,
      tally,
      failedFiles: isAttributable ? [...report.failedFiles, ...unfinished] : undefined,
    };
  }
  if (done.code !== 0) return failed(`no test failed, but the runner exited with code ${done.code}:`);
  if (tally.passed + tally.skipped.length === 0) return failed('no test ran');
  return { ok: true, output, tally };
}
