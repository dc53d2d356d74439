/** Runs each example with the command given in its header, and checks its output. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { promisify } from 'node:util';
import { root } from '../../../tools/root.ts';

const run = promisify(execFile);

const PRINTED: Readonly<Record<string, readonly string[]>> = {
  game: ['leaderboard: ada 30, bob 25', 'of five concurrent payments, 3 succeeded', 'coins: 10 and 190'],
  'issue-tracker': ['embedded', 'ring', 'connection'].flatMap((form) => [
    `${form}: #45 to #26, #25 to #6, #5 to #1; by Ada: #20 #40; closed 20`,
    `${form}: 44 are open; Eve: the email is taken`,
  ]),
  'sqlite-copy': ['after the listing: pen 2, lamp 30', 'after resuming: pen 2, tea 5'],
  'shopping-cart': [
    'before the cut: 1 book, 1 pen',
    'siblings after it: 2',
    'merged: 1 lamp, 2 book',
    'siblings after the next write: 1',
    'at last: 1 lamp, 1 tea, 2 book',
  ],
  cache: [
    'asked three times: 144 144 144 computed: 1',
    'after a restart: 144 computed: 1',
    'an expired one is computed again: 3',
  ],
};

for (const [name, lines] of Object.entries(PRINTED)) {
  it(`the example ${name} prints its expected output`, async () => {
    const text = readFileSync(join(root, 'examples', `${name}.ts`), 'utf8');
    const command = /Run it: (npm run [\w -]+)/.exec(text)?.[1] ?? '';
    const { stdout } = await run('sh', ['-c', command], { cwd: root, timeout: 300_000 });
    // Compare only the last lines, because npm first prints the command that it runs.
    assert.deepEqual(stdout.trim().split('\n').slice(-lines.length), lines);
  });
}
