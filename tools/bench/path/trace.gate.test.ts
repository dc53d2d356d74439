/** Keeps the path of a request from growing. `npm run bench -- path --list` names its functions. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { mainFileOf } from '../ring.ts';
import { DEFAULT_WARM_REQUESTS } from './options.ts';
import { tracePath } from './trace.ts';

/** Lower this when the path gets shorter. A feature that a plain SET does not use is no reason to raise it. */
const MAX_FUNCTIONS = 799;

test(`a forwarded SET runs at most ${MAX_FUNCTIONS} functions on all nodes together`, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-path-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const options = { command: 'SET', level: undefined, warmRequests: DEFAULT_WARM_REQUESTS, sharded: false } as const;
  const { functions } = await tracePath(mainFileOf(), folder, options);
  const runsOfSet = functions.find(({ file, name }) => file === 'commands/src/strings/set.ts' && name === 'run');
  assert.deepEqual(runsOfSet?.calls, [0, 1, 0], 'the command itself runs once, on the leader');
  assert.ok(functions.length <= MAX_FUNCTIONS, `it runs ${functions.length}`);
});
