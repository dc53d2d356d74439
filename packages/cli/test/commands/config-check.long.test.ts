/** On an existing data directory, `torc start --config-check` reports the same errors as a real start. */
import assert from 'node:assert/strict';
import { readdirSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

test('--config-check reports a truncated commit log with the same message as a real start', async () => {
  const place = new TorcShellSandbox();
  after(() => place.remove());
  const node = await place.start(/^torc ready/m, 'start', '--port', '0', '--data', 'd');
  const port = Number(/^torc ready resp=\S+:(\d+)/m.exec(node.output)?.[1]);
  assert.equal((await place.sh('torc put a 1', port)).code, 0);
  const beside = await place.sh('torc start --config-check --data d');
  assert.equal(beside.code, 0, beside.err);
  assert.equal(await node.stop(), 0);
  const before = readdirSync(join(place.folder, 'd'));
  const whole = await place.sh('torc start --config-check --data d');
  assert.match(whole.text, /^configuration is valid: a standalone node/, whole.err);
  assert.deepEqual(readdirSync(join(place.folder, 'd')), before, 'nothing is written');
  const log = join(place.folder, 'd', before.filter((name) => /^log-\d+$/.test(name)).at(-1) ?? '');
  truncateSync(log, statSync(log).size - 30);
  const checked = await place.sh('torc start --config-check --data d');
  const started = await place.sh('torc start --port 0 --data d');
  assert.deepEqual([checked.code, started.code], [2, 1]);
  const [, problem = ''] = /^torc: (.*)$/m.exec(started.err) ?? [];
  assert.match(problem, /its end is missing.*--salvage/);
  assert.ok(checked.err.startsWith(`error: ${problem}\n`), checked.err);
  const salvaged = await place.sh('torc start --config-check --data d --salvage');
  assert.equal(salvaged.code, 0, salvaged.err);
});
