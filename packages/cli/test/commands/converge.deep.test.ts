/** Tests `torc converge`, `verify` and `repair` on a ring of processes, with one node killed and one record lost. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { eraseKeyFromDisk } from '@torc/testkit/processes/erase-key-from-disk';
import { memberProcesses } from '../member-processes.ts';

test('torc converge waits for a lagging node; torc verify finds a lost key, and torc repair restores it', {
  timeout: 480_000,
}, async (t) => {
  const { place, port, start, run } = await memberProcesses(t, 1);
  const [, , third] = await Promise.all([start(1), start(2), start(3)]);
  assert.match(await run('torc converge --wait', 0), /^converged/);

  third.child.kill('SIGKILL');
  await run('for key in a b c; do until torc put $key 1 --level strict; do sleep 0.2; done; done', 0);
  assert.match(await run('torc status', 1), /n3 +down .* 256 replicas, 3\+ writes/);
  assert.match(await run('torc converge --timeout 0.5', 1), /256 replicas behind by at least 3 writes, waiting for n3/);
  assert.match(await run('torc verify', 1), /not fully compared: 256, because n3 did not participate/);
  const back = await start(3);
  const nothing = { pending: 0, behind: 0, leaderless: 0, hints: 0, missedWrites: 0, absent: [] };
  assert.deepEqual(JSON.parse(await run('torc converge --wait --json 2>progress', 0)), { converged: true, ...nothing });
  assert.match(await run(`torc get c --level one --port ${port + 2}`, 0), /^1/);

  assert.equal(await back.stop(), 0);
  await eraseKeyFromDisk(join(place.folder, 'n3'), 'b');
  await start(3);
  await run('torc converge --wait', 0);
  for (const _ of ['it changes nothing', 'so the second one finds the same']) {
    assert.match(await run('torc verify', 1), /db 0 "b": missing on n3\n(.*\n)*Partitions that differ: 1\./);
  }
  assert.match(
    await run('torc repair --wait', 0),
    /256 of 256 partitions are identical on all replicas, 1 after a repair/,
  );
  assert.match(await run(`torc get b --level one --port ${port + 2}`, 0), /^1/);
  assert.deepEqual(JSON.parse(await run('torc verify --json 2>progress', 0)), {
    equal: 256,
    repaired: 0,
    differ: 0,
    unknown: 0,
    partitions: [],
  });
  assert.match(await run('torc repair', 0), /^The repair of \d+ partitions has started/);
});
