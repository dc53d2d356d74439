/** The format that `reporter.ts` writes and `test-run.ts` reads: one JSON object per line. */
import { emptyTestCounts, addTestCounts, type TestCounts } from './tally.ts';

export type TestLine =
  | { readonly kind: 'pass'; readonly name: string; readonly file: string; readonly ms?: number }
  | { readonly kind: 'skip'; readonly name: string; readonly file: string; readonly reason: string }
  | { readonly kind: 'fail'; readonly name: string; readonly file: string; readonly error: string };

export interface TestReport {
  readonly tally: TestCounts;
  /** Every failing test with its error, ready to print. */
  readonly failures: string;
  readonly failedFiles: readonly string[];
  readonly reportedFiles: ReadonlySet<string>;
  /** The file and name of the test that ended last. */
  readonly lastTest: string | undefined;
  /** A line with the time of each file, slowest first. For a single file, a line for each test. */
  readonly slowest: readonly string[];
}

export function readTestLines(text: string): TestReport {
  let tally = emptyTestCounts;
  let lastTest: string | undefined;
  const failures: string[] = [];
  const failedFiles = new Set<string>();
  const reportedFiles = new Set<string>();
  const testsMs = new Map<string, number>();
  const filesMs = new Map<string, number>();
  for (const row of text.split('\n')) {
    if (row === '') continue;
    const line = JSON.parse(row) as TestLine;
    reportedFiles.add(line.file);
    lastTest = `${line.file}: ${line.name}`;
    tally = addTestCounts(tally, tallyOf(line));
    if (line.kind === 'pass') {
      testsMs.set(line.name, line.ms ?? 0);
      filesMs.set(line.file, (filesMs.get(line.file) ?? 0) + (line.ms ?? 0));
    }
    if (line.kind !== 'fail') continue;
    failedFiles.add(line.file);
    failures.push(`FAIL ${lastTest}\n${indent(line.error)}`);
  }
  const slowest = [...(filesMs.size > 1 ? filesMs : testsMs)].sort(([, a], [, b]) => b - a);
  const times = slowest.map(([name, ms]) => `${(ms / 1000).toFixed(1).padStart(7)} s  ${name}`);
  return {
    tally,
    failures: failures.join('\n'),
    failedFiles: [...failedFiles],
    reportedFiles,
    lastTest,
    slowest: times,
  };
}

function tallyOf(line: TestLine): TestCounts {
  switch (line.kind) {
    case 'pass':
      return { passed: 1, failed: 0, skipped: [] };
    case 'fail':
      return { passed: 0, failed: 1, skipped: [] };
    case 'skip':
      return { passed: 0, failed: 0, skipped: [`${line.file}: ${line.name} (${line.reason})`] };
  }
}

function indent(text: string): string {
  return text === '' ? '' : `${text.replaceAll(/^/gm, '    ')}\n`;
}
