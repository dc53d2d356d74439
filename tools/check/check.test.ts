/** Tests the test runner itself: step selection, dependencies between steps, counting, and the summary line. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, it } from 'node:test';
import { budgetLines, CALIBRATION_STEP, REFERENCE_CPU_SECONDS } from './budget.ts';
import { loadFailures, saveFailures, stepsToRepeat } from './failures.ts';
import { reporter } from './reporter.ts';
import { type FinishedStep, schedule } from './schedule.ts';
import { selectByFeature, selectByFile, selectByName, selectShard, withPrerequisites } from './select.ts';
import type { Step } from './step.ts';
import { allSteps, traitsOf } from './steps.ts';
import { repeated } from './stress.ts';
import { emptyTestCounts, addTestCounts, summaryLine } from './tally.ts';
import { readTestLines, type TestLine } from './test-lines.ts';
import { runTests } from './test-run.ts';
import { inStartOrder, loadTimes, saveTimes } from './times.ts';

function step(name: string, needs: readonly string[] = [], ok = true, log: string[] = []): Step {
  const run = async (): Promise<{ ok: boolean; output: string }> => {
    log.push(`+${name}`);
    await Promise.resolve();
    log.push(`-${name}`);
    return { ok, output: '' };
  };
  return { name, about: '', kind: 'background', tier: 'quick', needs, run };
}

const names = (steps: readonly Step[]): readonly string[] => steps.map(({ name }) => name);
const lasting = (seconds: number) => ({ seconds, cpuSeconds: seconds });
const options = { cores: 2, nowMs: () => 0, onFinished: () => undefined };

describe('selecting steps', () => {
  const real = allSteps({ seed: '1', compatibilityChecks: [] });

  it('a name prefix selects its steps, and their prerequisites follow in the defined order', () => {
    const all = [step('bundle'), step('build', ['bundle']), step('lint'), step('quick:a'), step('quick:b', ['build'])];
    const chosen = withPrerequisites(all, selectByName(all, ['quick']));
    assert.deepEqual(names(chosen), ['bundle', 'build', 'quick:a', 'quick:b']);
    assert.throws(() => selectByName(all, ['quic']), /unknown step "quic"/);
  });

  it('a folder selects the steps of its files, but not those of a longer name', () => {
    const all = ['gate:process/backup/ring', 'gate:process/backups'].map((name) => step(name));
    assert.deepEqual(names(selectByName(all, ['gate:process/backup'])), ['gate:process/backup/ring']);
  });

  it('a feature after the name of a simulated step selects its files', () => {
    const [part, ...others] = selectByName(real, ['gate:simulated/cache', 'gate:simulated/hints']);
    const folders = new Set(part?.files?.map((file) => file.split('/')[2]));
    assert.deepEqual([part?.name, [...folders], others], ['gate:simulated', ['cache', 'hints'], []]);
  });

  it('a feature or a file limits steps to the matching files', () => {
    const files = ['tests/simulated/backup/a.test.ts', 'tests/simulated/hints/b.test.ts'];
    const all = [
      step('lint'),
      { ...step('shared'), files },
      { ...step('unit'), files: ['packages/rdb/test/c.test.ts'] },
    ];
    const filesOf = (steps: readonly Step[]) => steps.map((one) => one.files);
    assert.deepEqual(filesOf(selectByFeature(all, ['hints', 'rdb'])), [[files[1]], all[2]?.files]);
    assert.deepEqual(filesOf(selectByFile(all, files.slice(0, 1))), [[files[0]]]);
    assert.throws(() => selectByFeature(all, ['hint']), /no feature "hint", only: backup, hints, rdb/);
    assert.throws(() => selectByFile(all, ['tests/simulated']), /not a test file/);
  });

  it('the shards have each step once, and similar durations', () => {
    const shards = ['1/3', '2/3', '3/3'].flatMap((shard) => names(selectShard(real, shard, {})));
    assert.deepEqual(shards.toSorted(), names(real).toSorted());
    const times = { a: lasting(10), b: lasting(30), c: lasting(20) };
    assert.deepEqual(names(selectShard([step('a'), step('b'), step('c')], '2/2', times)), ['a', 'c']);
    for (const shard of ['0/2', '3/2', '2', '1/0']) assert.throws(() => selectShard(real, shard, {}), /needs K\/N/);
  });

  it('only nightly steps depend on the seed, and each step has a name of its own', () => {
    const described = (seed: string): readonly string[] =>
      allSteps({ seed, compatibilityChecks: [] })
        .filter(({ tier }) => tier !== 'nightly')
        .map(({ name, about }) => `${name} ${about}`);
    assert.deepEqual(described('7'), described('8'));
    assert.equal(new Set(names(real)).size, real.length);
  });

  it("the tests that the manual lists for the README's promises are in the gate", () => {
    const page = readFileSync(new URL('../../docs/internals/testing.md', import.meta.url), 'utf8');
    const files = /## The README's promises[^]*?\n## /.exec(page)?.[0].match(/[\w./-]+\.test\.ts/g) ?? assert.fail();
    for (const { name, tier } of selectByFile(real, files)) assert.ok(tier === 'quick' || tier === 'gate', name);
  });

  it("a test file's path determines its step", () => {
    for (const [file, expected] of Object.entries({
      'packages/storage/test/read/a.test.ts': 'quick:storage background',
      'packages/server/test/net/a.test.ts': 'quick:server processes',
      'packages/server/test/net/a.gate.test.ts': 'gate:server/net/a processes',
      'tests/simulated/hints/a.test.ts': 'quick:simulated background',
      'tests/simulated/hints/a.extended.test.ts': 'extended:simulated background',
      'tests/process/backup/a.test.ts': 'quick:process/backup processes',
      'tests/process/backup/s3/a.nightly.test.ts': 'nightly:process/backup/s3/a exclusive',
      'tests/process/http/a-page.test.ts': 'docs static',
    })) {
      const { name, kind } = traitsOf(file);
      assert.equal(`${name} ${kind}`, expected);
    }
    assert.throws(() => traitsOf('tests/support/a.test.ts'), /must be in tests\/simulated or tests\/process/);
  });
});

describe('scheduling steps', () => {
  it('runs one step for each core, whatever their kinds', async () => {
    const log: string[] = [];
    const kinds = ['processes', 'processes', 'background', 'background'] as const;
    const steps = kinds.map((kind, index) => ({ ...step(String(index), [], true, log), kind }));
    await schedule(steps, options);
    let active = 0;
    let maxActive = 0;
    for (const entry of log) {
      active += entry.startsWith('+') ? 1 : -1;
      maxActive = Math.max(maxActive, active);
    }
    assert.equal(maxActive, 2);
  });

  it('runs no step beside an exclusive step, and lets none overtake it', async () => {
    const log: string[] = [];
    const of = (kind: Step['kind'], name: string): Step => ({ ...step(name, [], true, log), kind });
    await schedule([of('exclusive', 'a'), of('processes', 'b'), of('exclusive', 'c'), of('background', 'd')], options);
    assert.deepEqual(log, ['+a', '-a', '+b', '-b', '+c', '-c', '+d', '-d']);
  });

  it('runs parallel steps one at a time, before the steps with processes and beside background steps', async () => {
    const log: string[] = [];
    const of = (kind: Step['kind'], name: string): Step => ({ ...step(name, [], true, log), kind });
    const steps = [of('processes', 'a'), of('parallel', 'b'), of('parallel', 'c'), of('background', 'd')];
    await schedule(inStartOrder(steps, { a: lasting(90) }), options);
    assert.deepEqual(log, ['+b', '+d', '-b', '-d', '+c', '-c', '+a', '-a']);
  });

  it('orders prerequisites first, then by tier, and within a tier exclusive and long steps first', () => {
    const steps: Step[] = [
      { ...step('gate'), tier: 'gate', kind: 'exclusive', needs: ['needed'] },
      step('unknown'),
      step('short'),
      step('long'),
      { ...step('alone'), kind: 'exclusive' },
      step('needed'),
    ];
    const ordered = inStartOrder(steps, { short: lasting(1), long: lasting(90) });
    assert.deepEqual(names(ordered), ['needed', 'alone', 'long', 'unknown', 'short', 'gate']);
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
    const all = [step('build'), step('lint'), { ...step('tests', ['build']), files: ['x.test.ts', 'y.test.ts'], run }];
    saveFailures(path, ['--gate'], all, await schedule(all, options));

    const again = withPrerequisites(all, stepsToRepeat(all, loadFailures(path)));
    await schedule(again, options);
    assert.deepEqual(names(again), ['build', 'tests']);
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

it('a step under stress runs the given number of times, or until it fails', async () => {
  let runs = 0;
  const flaky: Step = { ...step('a'), run: async () => ({ ok: (runs += 1) !== 5, output: 'race' }) };
  assert.equal((await repeated(flaky, 3).run()).ok, true);
  const { ok, output } = await repeated(flaky, 3).run();
  assert.deepEqual([ok, output, runs], [false, 'run 2 of 3 failed\nrace', 5]);
});

describe('CPU time', () => {
  const finished = (one: Step, cpuSeconds: number, ok = true): FinishedStep => ({
    step: one,
    result: { ok, output: '', cpuSeconds },
    seconds: 2 * cpuSeconds,
  });

  it("a group's budget follows the median of the calibrations, and exceeding it prints a warning", () => {
    const group = ['a', 'b'].map((name) => finished({ ...step(name), budget: 'simulated' }, 300));
    const report = (scale: number): string =>
      budgetLines([
        ...[0.5, scale, 9].map((one) => finished(step(CALIBRATION_STEP), one * REFERENCE_CPU_SECONDS)),
        ...group,
      ]).join('\n');
    assert.match(report(1), /warning: "simulated" is 60 s over budget/);
    assert.match(report(2), /simulated +600 of +1080$/);
  });

  it('is recorded for the steps that passed with all their files', (t) => {
    const path = join(tmpdir(), `torc-times-${process.pid}.json`);
    t.after(() => rmSync(path));
    writeFileSync(path, JSON.stringify({ deleted: lasting(1), partial: lasting(9) }));
    const [passed, failed, partial] = [step('passed'), step('failed'), { ...step('partial'), files: ['a', 'b'] }];
    const run = [finished(passed, 3), finished(failed, 1, false), finished({ ...partial, files: ['a'] }, 1)];
    saveTimes(path, [passed, failed, partial], run);
    assert.deepEqual(loadTimes(path), { passed: { seconds: 6, cpuSeconds: 3 }, partial: lasting(9) });
  });
});
