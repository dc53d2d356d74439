/**
 * Replays answers that were recorded from Redis Stack. They are in `../shared/search-answers`, beside the repository,
 * or in the folder that `TORC_SEARCH_ANSWERS` names. Every difference must belong to a known class.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gunzipSync } from 'node:zlib';
import type { Answer } from './search-model.ts';

interface Recording {
  readonly dataSet: string;
  readonly command: readonly string[];
  /** Absent if the command failed. */
  readonly reply?: Answer[];
}

/** Runs a command, given as byte strings. An error is its text with a leading minus sign. */
export type SearchSubject = (command: readonly string[]) => Answer | Promise<Answer>;

const FOLDER = process.env['TORC_SEARCH_ANSWERS'] ?? join(import.meta.dirname, '../../../../shared/search-answers');
const OUT_OF_SCOPE = 'a function or a reducer that Torc refuses by name';

/** Declares the tests. `openEmpty` is called for each data set. */
export function testRecordedAnswers(subject: string, openEmpty: () => SearchSubject | Promise<SearchSubject>): void {
  test(`${subject} gives replies and errors in the form of the recordings`, async () => {
    const run = await openEmpty();
    for (const line of ['FT.CREATE i SCHEMA n NUMERIC', 'HSET a n 1', 'HSET b n 2']) await run(line.split(' '));
    assert.deepEqual(await run(['FT.SEARCH', 'i', '@n:[2 2]']), [1, 'b', ['n', '2']]);
    assert.match((await run(['FT.SEARCH', 'i', '@n:['])) as string, /^-ERR /);
  });
  // A skipped test fails in CI, which cannot install the recordings.
  if (!existsSync(FOLDER)) return console.log(`no ${FOLDER}, so no recorded answers are compared`);
  test(`${subject} gives at least 99 % of the recorded answers within the scope`, (t) => replay(t, openEmpty));
}

async function replay(t: TestContext, openEmpty: () => SearchSubject | Promise<SearchSubject>): Promise<void> {
  const dataSets = JSON.parse(read('data-sets.json.gz')) as Record<string, string[][]>;
  const lines = read('answers.jsonl.gz').trim().split('\n');
  const recordings = lines.map((line) => JSON.parse(line) as Recording);
  const counts = new Map<string, number>();
  for (const [dataSet, ofDataSet] of Map.groupBy(recordings, (recording) => recording.dataSet)) {
    const run = await openEmpty();
    for (const command of dataSets[dataSet] ?? []) await run(command);
    for (const recording of ofDataSet) {
      const name = classify(recording, await run(recording.command));
      counts.set(name, (counts.get(name) ?? 0) + 1);
    }
  }
  const unexplained = [...counts.keys()].filter((name) => name.startsWith('unexplained'));
  assert.equal(unexplained.length, 0, `${unexplained.length} differences:\n${unexplained.slice(0, 20).join('\n')}`);
  for (const [name, count] of counts) t.diagnostic(`${count}: ${name}`);
  assert.ok((counts.get('same') ?? 0) >= 0.99 * (lines.length - (counts.get(OUT_OF_SCOPE) ?? 0)));
}

function read(file: string): string {
  return gunzipSync(readFileSync(join(FOLDER, file))).toString();
}

function classify({ command, reply }: Recording, answer: Answer): string {
  if (!Array.isArray(answer)) {
    const error = answer as string;
    if (/^-ERR (?:the function|REDUCE) `\w+` is not supported/.test(error)) return OUT_OF_SCOPE;
    return reply === undefined ? 'same' : `unexplained: ${command.join(' ')}: ${error}`;
  }
  if (reply !== undefined && isSame(normalized(command, reply), normalized(command, answer))) return 'same';
  if (reply === undefined && /\w'.*\w'/.test(command[2] ?? '')) return 'Redis rejects two words with apostrophes';
  return `unexplained: ${JSON.stringify({ command, reply, answer })}`;
}

/** Orders the properties of each result, and the results too unless the command sorts them. */
function normalized(command: readonly string[], [count = 0, ...items]: Answer[]): Answer {
  const results: Answer[][] = [[]];
  for (const item of items) {
    const result = results.at(-1) as Answer[];
    if (!Array.isArray(item)) result.push(item);
    else {
      const pairs = item.flatMap((name, at) => (at % 2 === 0 ? [[name, item[at + 1] ?? null]] : []));
      result.push(pairs.sort(byJson));
      results.push([]);
    }
  }
  return [count, command.some((arg) => arg.toUpperCase() === 'SORTBY') ? results : results.sort(byJson)];
}

/** Ignores fractions, whose last digits can differ. */
function byJson(a: Answer, b: Answer): number {
  const [left = '', right = ''] = [a, b].map((answer) => JSON.stringify(answer).replaceAll(/"-?\d+\.[\de-]+"/g, ''));
  return left < right ? -1 : Number(left > right);
}

function isSame(a: Answer, b: Answer): boolean {
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item, at) => isSame(item, b[at] ?? null));
  }
  const areClose = Math.abs(Number(a) - Number(b)) <= 1e-6 * Math.max(1, Math.abs(Number(a)));
  return a === b || (typeof a === 'string' && typeof b === 'string' && (a + b).includes('.') && areClose);
}
