/**
 * A reporter for Node's test runner that writes one JSON object per line for each finished test, with its name and
 * error. `test-run.ts` reads them. The built-in reporters are either not machine-readable (spec) or lose the error's
 * cause (tap, junit).
 */
import { inspect } from 'node:util';
import { relative } from 'node:path';
import { root } from '../root.ts';
import type { TestLine } from './test-lines.ts';

interface TestData {
  readonly name: string;
  readonly nesting: number;
  readonly file?: string;
  readonly line?: number;
  readonly column?: number;
  readonly skip?: string | boolean;
  readonly todo?: string | boolean;
  readonly message?: string;
  readonly details?: {
    readonly type?: string;
    readonly duration_ms?: number;
    readonly error?: Error & { readonly failureType?: string };
  };
}

interface TestEvent {
  readonly type: string;
  readonly data: TestData;
}

export async function* reporter(source: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const parents: string[] = [];
  for await (const { type, data } of source) {
    if (type === 'test:start') {
      parents.length = data.nesting;
      parents[data.nesting] = data.name;
    }
    const line = lineFor(type, data, parents);
    if (line !== undefined) yield `${JSON.stringify(line)}\n`;
  }
}

function lineFor(type: string, data: TestData, parents: readonly string[]): TestLine | undefined {
  const file = data.file === undefined ? '' : relative(root, data.file);
  // Node uses a diagnostic event to report an error that occurred after its test had passed.
  if (type === 'test:diagnostic' && data.message?.includes('asynchronous activity after the test ended')) {
    return { kind: 'fail', name: 'activity after the end of a test', file, error: data.message };
  }
  if (type !== 'test:pass' && type !== 'test:fail') return undefined;
  // Do not report a suite whose tests ran, because each of its tests is reported individually. A suite is reported only
  // if it was skipped or one of its hooks failed.
  const hasRun = (data.skip ?? false) === false && data.details?.error?.failureType !== 'hookFailed';
  if (data.details?.type === 'suite' && hasRun) return undefined;
  const name = [...parents.slice(0, data.nesting), data.name].join(' > ');
  // Node reports a file without tests as one passing test.
  const isFile = data.nesting === 0 && data.line === 1 && data.column === 1 && data.name.endsWith('.test.ts');
  if (type === 'test:pass') {
    if (isFile) return { kind: 'fail', name, file, error: 'the file contains no tests: add one, or delete the file' };
    const reason = data.skip ?? data.todo;
    if (reason === undefined || reason === false)
      return { kind: 'pass', name, file, ms: Math.round(data.details?.duration_ms ?? 0) };
    return { kind: 'skip', name, file, reason: reason === true ? 'no reason given' : reason };
  }
  const error = data.details?.error;
  // Omit the error of a test that failed only because its subtests did. They are reported individually.
  const shown = error?.failureType === 'subtestsFailed' ? '' : inspect(error?.cause ?? error);
  return { kind: 'fail', name, file, error: shown };
}
