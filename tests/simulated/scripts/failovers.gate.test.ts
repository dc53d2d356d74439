/** Scripts on a simulated ring with failovers. `npm run bugs` shows that this run detects the planted bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runLuaScriptWorkload } from '@torc/sim/workloads/lua-scripts';

test('across failovers a Lua script runs once and returns its reply, and a killed script writes nothing', async () => {
  const { violations, ran } = await runLuaScriptWorkload(1, []);
  assert.deepEqual(violations, []);
  assert.ok(ran > 100, `${ran} scripts ran`);
});
