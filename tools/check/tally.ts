/** Test counts, and the final summary line of `npm test`. Scripts parse that line, so its format is fixed. */
export interface TestCounts {
  readonly passed: number;
  readonly failed: number;
  /** The names of skipped and to-do tests, with their reasons. */
  readonly skipped: readonly string[];
}

export const emptyTestCounts: TestCounts = { passed: 0, failed: 0, skipped: [] };

export function addTestCounts(a: TestCounts, b: TestCounts): TestCounts {
  return { passed: a.passed + b.passed, failed: a.failed + b.failed, skipped: [...a.skipped, ...b.skipped] };
}

export function summaryLine(tally: TestCounts): string {
  const line = `torc: ${tally.passed} passed, ${tally.failed} failed`;
  return tally.skipped.length === 0 ? line : `${line}, ${tally.skipped.length} skipped`;
}
