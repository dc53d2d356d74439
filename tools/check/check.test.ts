/** Tests the test runner itself: step selection, dependencies between steps, counting, and the summary line. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, it } from 'node:test';
import { loadFailures, saveFailures, stepsToRepeat } from './failures.ts';
import { needsOwnProcess } from './own-process.ts';
import { reporter } from './reporter.ts';
import { schedule } from './schedule.ts';
import { selectSteps, type Step, stepsUpToTier } from './step.ts';
import { allSteps } from './steps.ts';
import { emptyTestCounts, addTestCounts, summaryLine } from './tally.ts';
import { readTestLines, type TestLine } from './test-lines.ts';
import { runTests } from './test-run.ts';
import { longestFirst } from './times.ts';

function step(name: string, needs: readonly string[] = [], ok = true, log: string[] = []): Step {
  const run = async (): Promise<{ ok: boolean; output: string }> => {
    log.push(`+${name}`);
    await Promise.resolve();
    log.push(`-${name}`);
    return { ok, output: '' };
  };
  return { name, about: '', kind: 'background', tier: 'short', needs, run };
}

const names = (steps: readonly Step[]): readonly string[] => steps.map(({ name }) => name);
const options = { cores: 2, nowMs: () => 0, onFinished: () => undefined };

describe('selecting steps', () => {
  const all = [step('build'), step('lint'), step('tests:pure'), step('tests:shell', ['build'])];

  it('a name prefix selects its steps and their prerequisites, in the defined order', () => {
    assert.deepEqual(names(selectSteps(all, ['tests'])), ['build', 'tests:pure', 'tests:shell']);
  });

  it('selecting the long or deep test tier also selects the steps of all faster tiers', () => {
    const tiered: Step[] = [step('a'), { ...step('b'), tier: 'long' }, { ...step('c'), tier: 'deep' }];
    const chosen = (['short', 'long', 'deep'] as const).map((tier) => names(stepsUpToTier(tiered, tier)).join(''));
    assert.deepEqual(chosen, ['a', 'ab', 'abc']);
  });

  it('a folder selects the steps of its files, but not those of a longer name', () => {
    const files = ['long:cli/backup/ring', 'long:cli/backups', 'long:cli/backup'].map((name) => step(name));
    assert.deepEqual(names(selectSteps(files, ['long:cli/backup'])), ['long:cli/backup/ring', 'long:cli/backup']);
  });

  it('the gate has the same steps for every seed, each with a name of its own', () => {
    const gate = (seed: string): readonly Step[] => stepsUpToTier(allSteps({ seed, compatibilityChecks: [] }), 'long');
    const described = (seed: string): readonly string[] => gate(seed).map(({ name, about }) => `${name} ${about}`);
    assert.deepEqual(described('7'), described('8'));
    const all = names(allSteps({ seed: '1', compatibilityChecks: [] }));
    assert.equal(new Set(all).size, all.length);
  });

  it('rejects a name that matches no step', () => {
    assert.throws(() => selectSteps(all, ['test']), /unknown step "test"/);
  });
});

describe('scheduling steps', () => {
  it('runs no more steps at once than the concurrency limit', async () => {
    const log: string[] = [];
    await schedule([step('a', [], true, log), step('b', [], true, log), step('c', [], true, log)], options);
    let active = 0;
    let maxActive = 0;
    for (const entry of log) {
      active += entry.startsWith('+') ? 1 : -1;
      maxActive = Math.max(maxActive, active);
    }
    assert.equal(maxActive, 2);
  });

  it('runs no other step at the same time as an exclusive step', async () => {
    const log: string[] = [];
    const of = (kind: Step['kind'], name: string): Step => ({ ...step(name, [], true, log), kind });
    await schedule([of('exclusive', 'a'), of('processes', 'b'), of('exclusive', 'c'), of('background', 'd')], options);
    assert.deepEqual(log, ['+a', '-a', '+b', '+d', '-b', '-d', '+c', '-c']);
  });

  it('runs parallel steps one at a time, before the steps with processes and beside background steps', async () => {
    const log: string[] = [];
    const of = (kind: Step['kind'], name: string): Step => ({ ...step(name, [], true, log), kind });
    const steps = [of('processes', 'a'), of('parallel', 'b'), of('parallel', 'c'), of('background', 'd')];
    await schedule(longestFirst(steps, { a: 90 }), options);
    assert.deepEqual(log, ['+b', '+d', '-b', '-d', '+c', '-c', '+a', '-a']);
  });

  it('orders exclusive steps first, and the others by their recorded times', () => {
    const steps: Step[] = [step('unknown'), step('quick'), step('slow'), { ...step('alone'), kind: 'exclusive' }];
    assert.deepEqual(names(longestFirst(steps, { quick: 20, slow: 90 })), ['alone', 'slow', 'quick', 'unknown']);
  });

  it('starts a step only after its prerequisites have finished', async () => {
    const log: string[] = [];
    await schedule([step('late', ['early'], true, log), step('early', [], true, log)], options);
    assert.deepEqual(log, ['+early', '-early', '+late', '-late']);
  });

  it('fails a step without running it if a prerequisite failed', async () => {
    const log: string[] = [];
    const done = await schedule([step('a', [], false, log), step('b', ['a'], true, log)], options);
    assert.deepEqual(log, ['+a', '-a']);
    assert.match(done[1]?.result.output ?? '', /not run: a failed/);
  });

  it('runs the static steps first, and no others if one of them fails', async () => {
    for (const ok of [true, false]) {
      const log: string[] = [];
      await schedule([step('tests', [], true, log), { ...step('lint', [], ok, log), kind: 'static' }], options);
      assert.deepEqual(log, ok ? ['+lint', '-lint', '+tests', '-tests'] : ['+lint', '-lint']);
    }
  });

  it('repeats only the failed files of the failed steps, after their prerequisites', async (t) => {
    const path = join(tmpdir(), `torc-failures-${process.pid}.json`);
    t.after(() => rmSync(path));
    const run = t.mock.fn<Step['run']>(() => Promise.resolve({ ok: false, output: '', failedFiles: ['x.test.ts'] }));
    const all = [step('build'), step('lint'), { ...step('tests', ['build']), run }];
    saveFailures(path, ['--long'], all, await schedule(all, options));

    const repeated = stepsToRepeat(all, loadFailures(path));
    await schedule(repeated, options);
    assert.deepEqual(names(repeated), ['build', 'tests']);
    assert.deepEqual(run.mock.calls[1]?.arguments, [['x.test.ts']]);
  });

  it('repeats the steps that a failed static step kept from running', async (t) => {
    const path = join(tmpdir(), `torc-failures-${process.pid}.json`);
    t.after(() => rmSync(path));
    const all: Step[] = [
      { ...step('types'), kind: 'static' },
      { ...step('lint', [], false), kind: 'static' },
      step('tests'),
    ];
    saveFailures(path, [], all, await schedule(all, options));
    assert.deepEqual(names(stepsToRepeat(all, loadFailures(path))), ['lint', 'tests']);
  });

  it('a step that throws is a failed step', async () => {
    const broken: Step = { ...step('a'), run: () => Promise.reject(new Error('out of paper')) };
    const [done] = await schedule([broken], options);
    assert.equal(done?.result.ok, false);
    assert.match(done.result.output, /out of paper/);
  });

  it('rejects cyclic prerequisites', async () => {
    await assert.rejects(schedule([step('a', ['b']), step('b', ['a'])], options), /circular/);
  });
});

describe('summary line', () => {
  it('lists the passed, failed and skipped counts in a fixed format', () => {
    assert.equal(summaryLine({ passed: 123, failed: 0, skipped: [] }), 'torc: 123 passed, 0 failed');
    assert.equal(summaryLine({ passed: 1, failed: 2, skipped: ['a', 'b'] }), 'torc: 1 passed, 2 failed, 2 skipped');
  });

  it('sums the counts of several steps', () => {
    const one = { passed: 1, failed: 2, skipped: ['a'] };
    assert.deepEqual([one, one].reduce(addTestCounts, emptyTestCounts), { passed: 2, failed: 4, skipped: ['a', 'a'] });
  });
});

describe("the reporter's JSON lines", () => {
  it('are tallied into passes, failures with their full errors, and skips with their reasons', () => {
    const lines = [
      { kind: 'pass', name: 'a', file: 'x.test.ts' },
      { kind: 'fail', name: 'b', file: 'x.test.ts', error: 'Error: no\n  at x' },
      { kind: 'skip', name: 'c', file: 'x.test.ts', reason: 'no redis' },
    ];
    const report = readTestLines(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    assert.deepEqual(report.tally, { passed: 1, failed: 1, skipped: ['x.test.ts: c (no redis)'] });
    assert.equal(report.failures, 'FAIL x.test.ts: b\n    Error: no\n      at x\n');
    assert.deepEqual(report.failedFiles, ['x.test.ts']);
  });

  it('list the slowest file first, or the slowest test if there is only one file', () => {
    const slowest = (lines: readonly TestLine[]): readonly string[] =>
      readTestLines(lines.map((line) => JSON.stringify(line)).join('\n')).slowest.map((line) => line.trim());
    const tests = [
      { kind: 'pass', name: 'a', file: 'x', ms: 1500 },
      { kind: 'pass', name: 'b', file: 'y', ms: 1000 },
      { kind: 'pass', name: 'c', file: 'y', ms: 1100 },
    ] as const;
    assert.deepEqual(slowest(tests), ['2.1 s  y', '1.5 s  x']);
    assert.deepEqual(slowest(tests.slice(1)), ['1.1 s  c', '1.0 s  b']);
  });
});

it('a skipped suite is listed with its reason, and a passed suite is not counted as a test', async () => {
  const suite = { nesting: 0, details: { type: 'suite' } };
  const events = [
    { ...suite, name: 'a', skip: 'no redis' },
    { ...suite, name: 'b' },
  ].map((data) => ({ type: 'test:pass', data }));
  let text = '';
  for await (const line of reporter(Readable.from(events))) text += line;
  assert.deepEqual(readTestLines(text).tally, { passed: 0, failed: 0, skipped: [': a (no redis)'] });
});

it('a test file fails if it throws while loading, after it has registered a test', async (t) => {
  const file = join(tmpdir(), `torc-throws-${process.pid}.test.mjs`);
  t.after(() => rmSync(file));
  writeFileSync(file, "import test from 'node:test'; test('passes', () => {}); throw new Error('half loaded');");
  const { ok, output } = await runTests({ files: [file], timeoutMs: 300_000, yields: false });
  assert.equal(ok, false);
  assert.match(output, /half loaded/);
});

describe('process isolation', () => {
  it('a test file gets its own process if it spawns processes or changes runtime settings', () => {
    const needs = (file: string): boolean => needsOwnProcess(`packages/server/test/${file}.test.ts`);
    assert.deepEqual(
      ['e2e/info', 'directory-lock', 'heap-flags.long', 'command-table/command-table', 'simulated-server/turns'].map(
        needs,
      ),
      [true, true, true, false, false],
    );
  });
});
