/** Tests the command line of every benchmark, without running any. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../root.ts';
import { benchProgram } from './program.ts';

const NAMES = benchProgram().commands.map((command) => command.name());

/** Parses a command line, and returns commander's error code, or `run` if the benchmark would have started. */
function parse(line: string): { readonly outcome: string; readonly output: string } {
  let output = '';
  const write = (text: string): void => void (output += text);
  const program = benchProgram();
  for (const command of program.commands) command.action(() => {});
  for (const command of [program, ...program.commands]) command.configureOutput({ writeOut: write, writeErr: write });
  try {
    program.parse(line.split(' '), { from: 'user' });
    return { outcome: 'run', output };
  } catch (error) {
    return { outcome: (error as { code: string }).code, output };
  }
}

test('every benchmark prints its flags for --help, and rejects an unknown flag and a stray argument', () => {
  for (const name of NAMES) {
    const { outcome, output } = parse(`${name} --help`);
    assert.equal(outcome, 'commander.helpDisplayed');
    assert.match(output, new RegExp(`^Usage: npm run bench -- ${name} .*build/bench/${name}\\.json`, 's'));
    assert.equal(parse(`${name} --no-such-flag`).outcome, 'commander.unknownOption', name);
    assert.equal(parse(`${name} stray`).outcome, 'commander.excessArguments', name);
  }
});

test('an invalid value is rejected with the valid range or choices', () => {
  for (const [line, message] of [
    ['resp --rounds 1.5', /--rounds.* an integer from 1 to 1000/],
    ['resp --seconds 61', /--seconds.* a number from 0.1 to 60/],
    ['cluster --pipelines 1,,2', /--pipelines.* an integer from 1 to 1000/],
    ['queue --rows ring,rung', /--rows.* standalone, ring/],
  ] as const) {
    const { outcome, output } = parse(line);
    assert.equal(outcome, 'commander.invalidArgument', line);
    assert.match(output, message);
  }
});

test('the benchmarks page has a valid command line for every benchmark', () => {
  const page = readFileSync(join(root, 'docs/reference/benchmarks.md'), 'utf8');
  // Command lines are either complete, or the first cell of a table row.
  const matches = page.matchAll(/(?<=npm run bench -- )[a-z][^`\n]*|(?<=^\| `)[^`]+(?=` \|)/gm);
  const lines = [...matches].map(([line]) => line);
  for (const line of lines) assert.deepEqual(parse(line), { outcome: 'run', output: '' }, line);
  assert.deepEqual(new Set(lines.map((line) => line.split(' ')[0])), new Set(NAMES));
});
