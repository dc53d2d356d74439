/** Scripts on a simulated ring with failovers. `npm run bugs` shows that this run detects the planted bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runLuaScriptWorkload } from '../../src/workloads/lua-scripts.ts';

test('a script runs once and keeps its reply through failovers, and a killed one leaves no write', async () => {
  const { violations, ran } = await runLuaScriptWorkload(1, []);
  assert.deepEqual(violations, []);
  assert.ok(ran > 100, `${ran} scripts ran`);
});
