/**
 * Runs a group of test files with Node's test runner, and counts the results.
 *
 * The test files of I/O-free ("pure") packages all run in one process. They cannot disturb each other, and a separate
 * process would cost 170 ms per file.
 *
 * The group fails if a test fails, if no test ran, or if the test runner exits with an error. The last can happen
 * without a failed test, after a crash or when a file cannot be loaded.
 */
import { LANES } from './schedule.ts';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { tmpdir } from 'node:os';
import { binFolder } from '../root.ts';
import { type CommandOptions, runCommand } from './command.ts';
import { readTestLines } from './test-lines.ts';
import type { StepResult } from './step.ts';

export interface TestGroup extends CommandOptions {
  readonly isolation: 'none' | 'process';
  readonly files: readonly string[];
  readonly nodeFlags?: readonly string[];
}

export async function runTests(group: TestGroup): Promise<StepResult> {
  if (group.files.length === 0) return failed('there are no test files in this group\n');
  const folder = await mkdtemp(join(tmpdir(), 'torc-tests-'));
  try {
    const lines = join(folder, 'lines');
    const done = await runCommand(join(binFolder, 'node'), argumentsFor(group, lines), group);
    const report = readTestLines(await readFile(lines, 'utf8').catch(() => ''));
    const { tally, slowest } = report;
    const output = `${report.failures}${done.output}`;
    // A test of a shared suite reports the suite's file, and a crash leaves files without a result.
    const isAttributable = report.failedFiles.every((file) => group.files.includes(file));
    const unfinished = group.files.filter((file) => !report.reportedFiles.has(file));
    const failedFiles = isAttributable ? [...report.failedFiles, ...unfinished] : undefined;
    if (tally.failed > 0) return { ok: false, output, tally, slowest, failedFiles };
    if (done.code !== 0) {
      const why = `no test failed, but the runner exited with code ${done.code}:\n`;
      return { ok: false, output: why + output, tally: { ...tally, failed: 1 } };
    }
    if (tally.passed === 0) return { ...failed(`no test ran\n${output}`), tally: { ...tally, failed: 1 } };
    return { ok: true, output, tally, slowest };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function argumentsFor(group: TestGroup, lines: string): string[] {
  const flags = ['--conditions=torc-src', ...(group.nodeFlags ?? [])];
  if (group.isolation === 'none') return [...flags, 'tools/check/one-process.ts', lines, ...group.files];
  return [
    ...flags,
    '--test',
    `--test-concurrency=${LANES}`,
    '--test-reporter=./tools/check/reporter.ts',
    `--test-reporter-destination=${lines}`,
    ...group.files,
  ];
}

function failed(output: string): StepResult {
  return { ok: false, output, tally: { passed: 0, failed: 1, skipped: [] } };
}
